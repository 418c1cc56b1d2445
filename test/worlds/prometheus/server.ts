/** A real Prometheus on loopback. It is stopped with the workspace that contains its storage. */
import { freePorts, startProgram, waitFor } from '../../support/index.js';
import { prometheusBinary } from './binaries.js';

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [number, string];
}

export interface Prometheus {
  /** Returns the `data` of an API response. */
  get<T>(path: string): Promise<T>;
  query(expression: string): Promise<Sample[]>;
}

const lifetimeMsMax = 900_000;

export async function startPrometheus(configFile: string, storage: string): Promise<Prometheus> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = [
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${storage}`,
    `--web.listen-address=${address}`,
  ];
  const server = startProgram(prometheusBinary('prometheus'), flags, { timeoutMs: lifetimeMsMax });
  const isReady = () =>
    fetch(`http://${address}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    );
  await waitFor('Prometheus to be ready', isReady, 120_000, 200).catch((error: Error) => {
    throw new Error(`${error.message}\n${server.stderr()}`);
  });
  const get = async <T>(path: string): Promise<T> => {
    const response = await fetch(`http://${address}/api/v1/${path}`);
    if (!response.ok) throw new Error(`${decodeURIComponent(path)}: ${await response.text()}`);
    return ((await response.json()) as { data: T }).data;
  };
  return {
    get,
    query: async (expression) =>
      (await get<{ result: Sample[] }>(`query?query=${encodeURIComponent(expression)}`)).result,
  };
}
