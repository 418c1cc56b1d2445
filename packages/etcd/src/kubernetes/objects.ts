/** The facts about an object that a restore depends on. They include none of its data. */
import { keyText, latin1 } from '../keys/key-text.js';
import { Malformed } from '../protobuf.js';
import { type Fields, openEnvelope } from './fields.js';
import { type ObjectPath, resources } from './layout.js';

export interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

export interface Content {
  readonly apiVersion: string;
  readonly kind: string;
  readonly uid: string;
  readonly owners: readonly Owner[];
  /** When the object was marked for deletion, if it was. */
  readonly markedMs: number | undefined;
  readonly service?: {
    readonly addresses: readonly string[];
    readonly type: string;
    readonly hasSelector: boolean;
  };
  readonly claim?: { readonly volume: string };
  readonly volume?: { readonly claimUid: string; readonly reclaimPolicy: string };
  readonly crd?: { readonly versions: readonly string[]; readonly scope: string };
  readonly lease?: { readonly seconds: number };
}

export interface KubernetesObject extends ObjectPath {
  /** Undefined if the object is opaque: encrypted, or in an unknown encoding. */
  readonly content: Content | undefined;
  readonly encryptionKey: string;
  readonly bytes: number;
}

/** The provider that reads unencrypted values. */
export const identity = 'identity';

export function readObject(path: ObjectPath, value: Uint8Array): KubernetesObject {
  const content = readContent(value, path.resource);
  return {
    content,
    encryptionKey: content ? identity : encryptionKeyOf(value),
    bytes: value.length,
    ...path,
  };
}

/** Returns `PROVIDER:VERSION:NAME`, or `identity`. */
export function encryptionKeyOf(value: Uint8Array): string {
  return /^k8s:enc:(\w+:\w+:[^:]*)/.exec(latin1(value.subarray(0, 300)))?.[1] ?? identity;
}

export function readContent(value: Uint8Array, resource = ''): Content | undefined {
  try {
    const envelope = openEnvelope(value);
    if (envelope === undefined) return undefined;
    const { type, object } = envelope;
    const metadata = object.child('metadata', 1);
    const deletionMs = metadata.timeMs('deletionTimestamp', 9);
    const content: Content = {
      apiVersion: type.text('apiVersion', 1),
      kind: type.text('kind', 2),
      uid: metadata.text('uid', 5),
      owners: metadata.children('ownerReferences', 13).map((owner) => ({
        kind: owner.text('kind', 1),
        name: owner.text('name', 3),
        uid: owner.text('uid', 4),
      })),
      markedMs: deletionMs
        ? deletionMs - 1_000 * metadata.number('deletionGracePeriodSeconds', 10)
        : undefined,
      ...specReaders.get(resource)?.(object.child('spec', 2)),
    };
    return content.kind === '' || content.uid === '' ? undefined : content;
  } catch (error) {
    if (error instanceof Malformed || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Like `Content.markedMs`, but fast for the JSON of other applications. */
export function markedMsOf(value: Uint8Array): number | undefined {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  if (bytes[0] === 0x7b && !bytes.includes('"deletionTimestamp"')) return undefined;
  return readContent(value)?.markedMs;
}

export function isTerminating(object: KubernetesObject | undefined): boolean {
  return object?.content?.markedMs !== undefined;
}

/** Returns the kind as kubectl prints it, such as `deployment.apps`. */
export function kindText({ content, resource }: KubernetesObject): string {
  if (content === undefined) return printable(resource.replace(/^(secret|configmap)s$/, '$1'));
  return printable([content.kind.toLowerCase(), ...content.apiVersion.split('/').slice(0, -1)].join('.'));
}

export function printable(text: string, encoding: BufferEncoding = 'utf8'): string {
  return /^[\w ./:-]*$/.test(text) ? text : keyText(Buffer.from(text, encoding));
}

const specReaders = new Map<string, (spec: Fields) => Partial<Content>>([
  [resources.service, readService],
  [resources.claim, (spec) => ({ claim: { volume: spec.text('volumeName', 3) } })],
  [resources.volume, readVolume],
  [resources.crd, readDefinition],
  ['leases', (spec) => ({ lease: { seconds: spec.number('leaseDurationSeconds', 2) } })],
]);

function readService(spec: Fields): Partial<Content> {
  const ips = [spec.text('clusterIP', 3), ...spec.texts('clusterIPs', 18)];
  const ports = spec.children('ports', 1).map((port) => port.number('nodePort', 5));
  ports.push(spec.number('healthCheckNodePort', 12));
  const addresses = [
    ...ips.filter((ip) => ip !== '' && ip !== 'None').map((ip) => `IP ${ip}`),
    ...ports.filter((port) => port > 0).map((port) => `node port ${port}`),
  ];
  return {
    service: { addresses, type: spec.text('type', 4), hasSelector: spec.children('selector', 2).length > 0 },
  };
}

function readVolume(spec: Fields): Partial<Content> {
  const claimUid = spec.child('claimRef', 4).text('uid', 4);
  return { volume: { claimUid, reclaimPolicy: spec.text('persistentVolumeReclaimPolicy', 5) } };
}

function readDefinition(spec: Fields): Partial<Content> {
  const versions = spec.children('versions', 7).map((version) => version.text('name', 1));
  return { crd: { versions, scope: spec.text('scope', 4) } };
}
