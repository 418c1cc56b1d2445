/** The facts about an object that a restore depends on. They include none of its data. */
import { decodeLatin1, formatKey } from '../keys/key-text.js';
import { MalformedDataError, ProtobufMessage } from '../protobuf.js';
import { decodeObjectEnvelope, type ObjectFields } from './fields.js';
import { type ObjectPath, resourceNames } from './key-layout.js';

export interface OwnerReference {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
}

export interface ObjectContent {
  readonly apiVersion: string;
  readonly kind: string;
  readonly uid: string;
  readonly owners: readonly OwnerReference[];
  /** When the object was marked for deletion, if it was. */
  readonly markedMs: number | undefined;
  /** Set for a finished Job and an automatic APIService, which controllers delete by themselves. */
  readonly isDisposable?: boolean;
  /** Set for the record of a Helm release that `helm uninstall --keep-history` has left. */
  readonly isUninstalled?: boolean;
  /** The `NAMESPACE/NAME` of the Helm release that installed the object. */
  readonly helmRelease?: string;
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
  /** Undefined if the object is opaque: encrypted, compressed, or in an unknown encoding. */
  readonly content: ObjectContent | undefined;
  readonly encryptionKey: string;
  readonly bytes: number;
}

/** The provider that reads unencrypted values. */
export const identityEncryptionProvider = 'identity';
/** Stands for the key of a compressed value (KEP-6264), which not every API server can read either. */
export const compressedEncoding = 'compressed';
const compressedMagic = '\0k8s';

export function readObject(path: ObjectPath, value: Uint8Array): KubernetesObject {
  const content = readObjectContent(value, path.resource);
  return {
    content,
    encryptionKey: content ? identityEncryptionProvider : encryptionKeyOf(value),
    bytes: value.length,
    ...path,
  };
}

/** Returns `PROVIDER:VERSION:NAME`, or `identity`. KMS v2 keeps its name when it rotates a key, so `:KEY_ID` follows. */
export function encryptionKeyOf(value: Uint8Array): string {
  const start = decodeLatin1(value.subarray(0, 300));
  if (start.startsWith(compressedMagic)) return compressedEncoding;
  const name = /^k8s:enc:(\w+:\w+:[^:]*)/.exec(start)?.[1];
  if (name === undefined) return identityEncryptionProvider;
  if (!name.startsWith('kms:v2:')) return name;
  try {
    const encryptedObject = new ProtobufMessage(value.subarray(`k8s:enc:${name}:`.length));
    return `${name}:${encryptedObject.text(2)}`;
  } catch (error) {
    if (error instanceof MalformedDataError) return name;
    throw error;
  }
}

export function readObjectContent(value: Uint8Array, resource = ''): ObjectContent | undefined {
  try {
    const envelope = decodeObjectEnvelope(value);
    if (envelope === undefined) return undefined;
    const { type, object } = envelope;
    const metadata = object.child('metadata', 1);
    const deletionMs = metadata.timeMs('deletionTimestamp', 9);
    const content: ObjectContent = {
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
      ...readLifecycle(type.text('kind', 2), object, metadata),
      ...readHelmRelease(metadata),
      ...specReaders.get(resource)?.(object.child('spec', 2)),
    };
    return content.kind === '' || content.uid === '' ? undefined : content;
  } catch (error) {
    if (error instanceof MalformedDataError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** Like `ObjectContent.markedMs`, but fast for the JSON of other applications. */
export function deletionTimestampMsOf(value: Uint8Array): number | undefined {
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  if (bytes[0] === 0x7b && !bytes.includes('"deletionTimestamp"') && !bytes.includes('"uninstalling"'))
    return undefined;
  return readObjectContent(value)?.markedMs;
}

/** Recognizes an object under any root, as protobuf, ciphertext, compressed data, CBOR or JSON. */
export function isStoredObject(key: Uint8Array, value: Uint8Array): boolean {
  if (key[0] !== 0x2f) return false;
  const bytes = Buffer.from(value.buffer, value.byteOffset, value.length);
  if (bytes[0] === 0x7b) return bytes.includes('"apiVersion"') && readObjectContent(value) !== undefined;
  const start = bytes.toString('latin1', 0, 8);
  return ['k8s\0', 'k8s:enc:', compressedMagic, '\xd9\xd9\xf7'].some((magic) => start.startsWith(magic));
}

export function isTerminating(object: KubernetesObject | undefined): boolean {
  return object?.content?.markedMs !== undefined;
}

/** Returns the kind as kubectl prints it, such as `deployment.apps`. */
export function formatObjectKind({
  content,
  resource,
}: Pick<KubernetesObject, 'content' | 'resource'>): string {
  if (content === undefined) return printableText(resource.replace(/^(secret|configmap)s$/, '$1'));
  return printableText([content.kind.toLowerCase(), ...content.apiVersion.split('/').slice(0, -1)].join('.'));
}

export function printableText(text: string, encoding: BufferEncoding = 'utf8'): string {
  return /^[\w ./:-]*$/.test(text) ? text : formatKey(Buffer.from(text, encoding));
}

function readLifecycle(kind: string, object: ObjectFields, metadata: ObjectFields): Partial<ObjectContent> {
  const label = (key: string): string => metadata.entry('labels', 11, key);
  if (kind === 'APIService')
    return { isDisposable: label('kube-aggregator.kubernetes.io/automanaged') !== '' };
  if (kind === 'Job') {
    const reached = object
      .child('status', 3)
      .children('conditions', 1)
      .filter((each) => each.text('status', 2) === 'True');
    return { isDisposable: reached.some((each) => ['Complete', 'Failed'].includes(each.text('type', 1))) };
  }
  if ((kind !== 'Secret' && kind !== 'ConfigMap') || label('owner') !== 'helm') return {};
  // Helm marks a release with this status, deletes its objects, and then deletes the record.
  if (label('status') === 'uninstalling') return { markedMs: 1_000 * (Number(label('modifiedAt')) || 0) };
  return { isUninstalled: label('status') === 'uninstalled' };
}

function readHelmRelease(metadata: ObjectFields): Partial<ObjectContent> {
  const annotation = (key: string): string =>
    metadata.entry('annotations', 12, `meta.helm.sh/release-${key}`);
  const name = annotation('name');
  return name === '' ? {} : { helmRelease: `${annotation('namespace')}/${name}` };
}

const specReaders = new Map<string, (spec: ObjectFields) => Partial<ObjectContent>>([
  [resourceNames.service, readService],
  [resourceNames.claim, (spec) => ({ claim: { volume: spec.text('volumeName', 3) } })],
  [resourceNames.volume, readVolume],
  [resourceNames.crd, readDefinition],
  ['leases', (spec) => ({ lease: { seconds: spec.number('leaseDurationSeconds', 2) } })],
]);

function readService(spec: ObjectFields): Partial<ObjectContent> {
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

function readVolume(spec: ObjectFields): Partial<ObjectContent> {
  const claimUid = spec.child('claimRef', 4).text('uid', 4);
  return { volume: { claimUid, reclaimPolicy: spec.text('persistentVolumeReclaimPolicy', 5) } };
}

function readDefinition(spec: ObjectFields): Partial<ObjectContent> {
  const versions = spec.children('versions', 7).map((version) => version.text('name', 1));
  return { crd: { versions, scope: spec.text('scope', 4) } };
}
