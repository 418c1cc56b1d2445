/**
 * Records what adoption kept of a cluster's PKI. The previous CA certificates are also appended to the stored CA
 * bundles, so that everything that reads a bundle trusts them.
 */
import * as z from 'zod';
import type { StateDir } from '../state/state-dir.js';
import type { Topology } from '../topology/read.js';

const file = ['ca', 'adopted.json'] as const;

const keptSchema = z.object({
  sha256: z.string(),
  publicKeySha256: z.string(),
  notAfter: z.iso.datetime(),
  /** The serial numbers of the certificate and its chain. */
  serials: z.array(z.string()),
});

export const adoptedSchema = z.object({
  /** The previous CAs that are still trusted, other than the signing CA's root. */
  previous: z.object({ etcd: z.array(z.string()), peer: z.array(z.string()) }),
  nodes: z.array(
    z.object({
      node: z.string(),
      /** The certificates that the node had when it was adopted. They may have been replaced since. */
      etcd: keptSchema.optional(),
      peer: keptSchema.optional(),
      /** Set if applications that trust only the server certificate's CA would reject ours. */
      needsCaKey: z.boolean(),
      /** The names in the server certificate. */
      allHosts: z.array(z.string()),
      /** The names that the topology did not list for any node, such as wildcards. */
      hosts: z.array(z.string()),
    }),
  ),
});
export type AdoptedPki = z.infer<typeof adoptedSchema>;

/** Returns undefined if the cluster was not adopted. */
export function readAdoptedPki(state: StateDir): Promise<AdoptedPki | undefined> {
  return state.json(adoptedSchema, ...file);
}

/** The certificates that a node had when it was adopted. They never enter the client revocation list. */
export interface AdoptedCertificates {
  readonly serials: readonly string[];
  /** Whether etcd is known to trust their CA. A CA that was imported with its key may also be trusted. */
  readonly areTrusted: boolean;
}

export async function readAdoptedCertificates(
  { state, topology }: { readonly state: StateDir; readonly topology: Pick<Topology, 'pki'> },
  node: string,
): Promise<AdoptedCertificates> {
  const adopted = (await readAdoptedPki(state))?.nodes.find((each) => each.node === node);
  return {
    serials: [adopted?.etcd, adopted?.peer].flatMap((each) => each?.serials[0] ?? []),
    areTrusted: Object.values(topology.pki.adopted ?? {}).some(Boolean),
  };
}

export function saveAdoptedPki(state: StateDir, adopted: AdoptedPki): Promise<void> {
  return state.writeJson(adopted, ...file);
}
