/** Finds the systemd unit or static pod that started an etcd, and the environment that it defines. */
import { join, posix } from 'node:path';
import { parseEnvFile, splitUnitCommand } from '@etcd-agent/etcd';
import type { Files, RunningProgram, UnitSources } from '@etcd-agent/platform';
import type { RunningEtcd } from '@etcd-agent/protocol';
import { readLenientYaml } from '@etcd-agent/strict-yaml';
import * as z from 'zod';
import type { EtcdOptionMap } from './settings.js';

export interface EtcdLaunchInfo {
  readonly launcher: RunningEtcd['launcher'];
  readonly files: readonly Omit<RunningEtcd['files'][number], 'isChanged'>[];
  /** The environment that a restart would give etcd, if it can be determined. */
  readonly environment?: { readonly from: 'unit' | 'manifest'; readonly variables: EtcdOptionMap };
  readonly unreadable: readonly string[];
  /** Converts a path in etcd's options to an absolute path on the host. */
  onHost(path: string): string;
}

export interface LaunchSources {
  readonly files: Pick<Files, 'readText' | 'list' | 'exists'>;
  readonly unitSources: (unit: string) => Promise<UnitSources | undefined>;
}

export async function findEtcdLaunchInfo(
  sources: LaunchSources,
  etcd: RunningProgram,
): Promise<EtcdLaunchInfo> {
  const isContainer = /kubepods|docker[-/][0-9a-f]{12}|libpod-|cri-containerd|crio-/.test(etcd.cgroup);
  const found = (await staticPod(sources, etcd)) ?? (isContainer ? undefined : await unit(sources, etcd));
  return (
    found ?? {
      launcher: { kind: isContainer ? 'container' : 'other' },
      files: [],
      unreadable: [],
      onHost: (path) => posix.resolve(etcd.workingDirectory ?? '/', path),
    }
  );
}

async function unit(
  { files, unitSources }: LaunchSources,
  etcd: RunningProgram,
): Promise<EtcdLaunchInfo | undefined> {
  const name = /\/(\w[^/\n]*\.service)$/m.exec(etcd.cgroup)?.[1];
  const sources = name === undefined ? undefined : await unitSources(name);
  if (name === undefined || sources === undefined) return undefined;
  const variables = new Map(
    splitUnitCommand(sources.environment, new Map()).map((word) => [
      word.split('=', 1)[0]!,
      word.slice(word.indexOf('=') + 1),
    ]),
  );
  const read: string[] = [];
  const unreadable: string[] = [];
  for (const { path, isOptional } of sources.environmentFiles) {
    const text = await files.readText(path).catch(() => undefined);
    if (text !== undefined) read.push(path);
    else if (!isOptional || (await files.exists(path).catch(() => true))) unreadable.push(path);
    for (const [key, value] of parseEnvFile(text ?? '').values) variables.set(key, value);
  }
  return {
    launcher: { kind: 'unit', name },
    files: [
      ...sources.files.map((path) => ({ path, role: 'unit' as const })),
      ...read.map((path) => ({ path, role: 'environment' as const })),
    ],
    environment: { from: 'unit', variables },
    unreadable,
    onHost: (path) => posix.resolve(etcd.workingDirectory ?? sources.workingDirectory, path),
  };
}

/** kubeadm's directory for static pods. */
const manifests = '/etc/kubernetes/manifests';

const podSchema = z.object({
  spec: z.object({
    containers: z.array(
      z.object({
        command: z.array(z.string()).default([]),
        args: z.array(z.string()).default([]),
        env: z.array(z.object({ name: z.string(), value: z.string().default('') })).default([]),
        volumeMounts: z.array(z.object({ name: z.string(), mountPath: z.string() })).default([]),
      }),
    ),
    volumes: z
      .array(z.object({ name: z.string(), hostPath: z.object({ path: z.string() }).optional() }))
      .default([]),
  }),
});

async function staticPod(
  { files }: LaunchSources,
  etcd: RunningProgram,
): Promise<EtcdLaunchInfo | undefined> {
  const containers = [];
  for (const name of await files.list(manifests).catch(() => [])) {
    // The kubelet skips hidden files.
    if (name.startsWith('.')) continue;
    const manifest = join(manifests, name);
    const pod = podSchema.safeParse(readLenientYaml(await files.readText(manifest).catch(() => ''))).data
      ?.spec;
    for (const each of pod?.containers ?? [])
      containers.push({
        ...each,
        manifest,
        volumes: pod!.volumes,
        program: posix.basename(each.command[0] ?? ''),
      });
  }
  const candidates = containers.filter(({ program }) => program === 'etcd');
  const found =
    candidates.find(({ command, args }) => [...command, ...args].join('\0') === etcd.argv.join('\0')) ??
    (etcd.cgroup.includes('kubepods') ? candidates[0] : undefined);
  if (found === undefined) return undefined;
  const { manifest, env, volumeMounts, volumes } = found;
  const isControlPlane = containers.some(({ program }) => program === 'kube-apiserver');
  return {
    launcher: { kind: 'staticPod', manifest, isControlPlane },
    files: [{ path: manifest, role: 'manifest' }],
    environment: { from: 'manifest', variables: new Map(env.map(({ name, value }) => [name, value])) },
    unreadable: [],
    onHost(written) {
      const path = posix.resolve('/', written);
      const [mount] = volumeMounts
        .filter(({ mountPath }) => !posix.relative(mountPath, path).startsWith('..'))
        .sort((a, b) => b.mountPath.length - a.mountPath.length);
      const source = volumes.find(({ name }) => name === mount?.name)?.hostPath?.path;
      return source === undefined ? path : posix.resolve(source, posix.relative(mount!.mountPath, path));
    },
  };
}
