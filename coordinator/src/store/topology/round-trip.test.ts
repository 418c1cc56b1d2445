/** Tests that any valid topology round-trips through YAML, and that any single mistake is reported with its location. */
import { readStrictYaml } from '@etcd-agent/strict-yaml';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Failure } from '../../base/failure.js';
import { topologyText, validTopology, type WrittenTopology } from '../../testing/topologies.js';
import { checkTopology } from './check.js';
import { parseTopology } from './read.js';
import { topologySchema } from './schema/schema.js';

const noFiles = (name: string): string => {
  throw new Error(`unexpected read of ${name}`);
};
const parse = (text: string) => parseTopology(text, 'c.yaml', noFiles);

type Mutation = { readonly path: RegExp; readonly change: (topology: WrittenTopology, pick: number) => void };

/** Each mutation introduces one mistake. `path` matches the key that the error must mention. */
const mutations: Readonly<Record<string, Mutation>> = {
  'a misspelt key': {
    path: /\.adress is not a known key/,
    change: ({ nodes }, pick) => {
      nodes[pick % nodes.length]!.adress = '10.0.0.1';
    },
  },
  'an unknown section': {
    path: / raft is not a known key/,
    change: (topology) => {
      (topology as unknown as Record<string, unknown>).raft = {};
    },
  },
  'a missing name': {
    path: /\.name is required/,
    change: ({ nodes }, pick) => {
      delete nodes[pick % nodes.length]!.name;
    },
  },
  'an invalid address': {
    path: /\.address "999\.1\.1\.1" is not an IP address/,
    change: ({ nodes }, pick) => {
      nodes[pick % nodes.length]!.address = '999.1.1.1';
    },
  },
  'a port as text': {
    path: /\.clientPort must be a number, not "etcd"/,
    change: ({ nodes }, pick) => {
      nodes[pick % nodes.length]!.clientPort = 'etcd';
    },
  },
  'a port of zero': {
    path: /\.peerPort must be at least 1, not 0/,
    change: ({ nodes }, pick) => {
      nodes[pick % nodes.length]!.peerPort = 0;
    },
  },
  'a duplicate node': {
    path: /\.name .* is already the name of/,
    change: ({ nodes }, pick) => {
      const copy = structuredClone(nodes[pick % nodes.length]!);
      if (nodes.length < 9) nodes.push(copy);
      else nodes[(pick + 1) % nodes.length] = copy;
    },
  },
  'a relative data dir': {
    path: /\.dataDir "etcd" is not a valid path/,
    change: ({ nodes }, pick) => {
      nodes[pick % nodes.length]!.dataDir = 'etcd';
    },
  },
  'a short election timeout': {
    path: /etcd\.electionTimeout .* less than five heartbeat intervals/,
    change: (topology) => {
      topology.etcd = { heartbeatInterval: 1000, electionTimeout: 4999 };
    },
  },
  'an unknown etcd source': {
    path: /etcd\.install.* must be \{ from: release, version: VERSION \}, \{ from: package \} or \{ from: file,/,
    change: (topology) => {
      topology.etcd = { ...topology.etcd, install: { from: 'internet' } as never };
    },
  },
  'an etcd file without its hash': {
    path: /etcd\.install\.sha256 is required/,
    change: (topology) => {
      topology.etcd = { ...topology.etcd, install: { from: 'file', file: 'etcd.tar.gz' } as never };
    },
  },
  'an etcd package with a version': {
    path: /etcd\.install\.version is not a known key/,
    change: (topology) => {
      topology.etcd = { ...topology.etcd, install: { from: 'package', version: '3.5.30' } as never };
    },
  },
  'a duration without a unit': {
    path: /healing\.orphan "900" is not a valid duration/,
    change: (topology) => {
      topology.healing = { orphan: '900' };
    },
  },
  'a duration out of range': {
    path: /healing\.hang "0s" is not between 1s and 1d/,
    change: (topology) => {
      topology.healing = { hang: '0s' };
    },
  },
  'a weak key': {
    path: /pki\.key must be/,
    change: (topology) => {
      topology.pki = { key: { algo: 'rsa', size: 1024 } };
    },
  },
  'an invisible character in a subject': {
    path: /pki\.names\[0\]\.O .* invisible character/,
    change: (topology) => {
      topology.pki = { names: [{ O: '北京\u200b' }] };
    },
  },
};

describe('any valid topology', () => {
  it('round-trips through block-style and flow-style YAML', async () => {
    await fc.assert(
      fc.property(validTopology, fc.constantFrom('block' as const, 'flow' as const), (written, style) => {
        const { topology } = parse(topologyText(written, style));
        // A duration with several units is normalized to one.
        const pki = written.pki?.expiry === '8760h30m' ? { ...written.pki, expiry: '525630m' } : written.pki;
        expect(topology).toMatchObject({ ...written, pki: pki ?? {} });
      }),
      { numRuns: 150 },
    );
  });

  it('round-trips with every default written out', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const { pkiSettings: _, ...first } = parse(topologyText(written)).topology;
        const { pkiSettings: __, ...second } = parse(topologyText(first)).topology;
        expect(second).toEqual(first);
      }),
      { numRuns: 80 },
    );
  });

  it('has no findings except a warning about the number of voters', async () => {
    await fc.assert(
      fc.property(validTopology, (written) => {
        const findings = checkTopology(topologySchema.parse(written));
        const odd = written.nodes.length % 2 === 1 && written.nodes.length > 1;
        expect(findings.map(({ severity, path }) => `${severity} ${path.join('.')}`)).toEqual(
          odd ? [] : ['warning nodes'],
        );
      }),
      { numRuns: 100 },
    );
  });
});

describe('a single mistake in any valid topology', () => {
  it.each(Object.entries(mutations))('%s is reported with file and line', async (_name, { path, change }) => {
    await fc.assert(
      fc.property(
        validTopology,
        fc.nat(),
        fc.constantFrom('block' as const, 'flow' as const),
        (written, pick, style) => {
          const wrong = structuredClone(written);
          change(wrong, pick);
          const text = topologyText(wrong, style);
          const failure = failureOf(text);
          const line = failure.parts.where?.find((each) => path.test(each));
          expect(line, failure.parts.where?.join('\n')).toMatch(/^c\.yaml:\d+: /);
          expect(Number(/:(\d+):/.exec(line!)![1])).toBeLessThanOrEqual(text.split('\n').length);
          expect(failure.exitCode).toBe(2);
        },
      ),
      { numRuns: 25 },
    );
  });
});

it('arbitrary text is parsed or rejected without crashing the reader', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.json(), fc.string({ unit: 'binary' })), (text) => {
      const reading = readStrictYaml(text, topologySchema, 'c.yaml');
      if (reading.kind === 'problems') expect(reading.problems.length).toBeGreaterThan(0);
    }),
    { numRuns: 300 },
  );
});

function failureOf(text: string): Failure {
  try {
    parse(text);
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
  throw new Error(`accepted:\n${text}`);
}
