/** Kubernetes objects as the API server stores them in JSON. */
export const encryptedObject: Buffer = Buffer.from('k8s:enc:aescbc:v1:key1:ciphertext');
export const compressedObject: Buffer = Buffer.from('\0k8s\x01deflated');

interface Parts {
  /** Each has the form of `id`. */
  readonly owners?: readonly string[];
  readonly isMarked?: boolean;
  readonly labels?: Readonly<Record<string, string>>;
  /** The Helm release that installed it, in the namespace `x`. */
  readonly release?: string;
  readonly spec?: object;
}

/** @param id `KIND/NAME[/GENERATION]`, which also serves as the UID */
export function storedObject(
  id: string,
  { owners = [], isMarked, labels, release, spec }: Parts = {},
): Buffer {
  const metadata = {
    uid: id,
    labels,
    annotations: release && { 'meta.helm.sh/release-name': release, 'meta.helm.sh/release-namespace': 'x' },
    ownerReferences: owners.map((uid) => ({ uid, kind: uid.split('/')[0], name: uid.split('/')[1] })),
    ...(isMarked && { deletionTimestamp: '2026-01-01T00:00:00Z' }),
  };
  return Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: id.split('/')[0], metadata, spec }));
}
