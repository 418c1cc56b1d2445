/** RPC handlers that take over an existing etcd with its certificates and keys, undo the takeover or make it permanent. */
import { readCertificate } from '@etcd-agent/pki';
import { type AgentMethods, Fault, type RpcHandlers } from '@etcd-agent/protocol';
import { saveAdoptedKey } from '../../certificates/adopted-keys.js';
import { caKeyFiles, recordCaKeyFiles } from '../../certificates/ca-key-files.js';
import { caCertificatesOf, findExistingTls } from '../../certificates/existing-tls.js';
import { installedCertificates } from '../../certificates/node-keys.js';
import { findMatchingKey } from '../../member/inspect/tls-files.js';
import type { RpcCallContext } from '../call-context.js';

type Methods = Pick<
  AgentMethods,
  | 'adopt.status'
  | 'adopt.check'
  | 'adopt.prepare'
  | 'adopt.take'
  | 'adopt.undo'
  | 'adopt.finish'
  | 'pki.existing'
  | 'pki.import'
  | 'pki.caKey'
  | 'pki.caKeyFiles'
>;

export const adoptHandlers: RpcHandlers<Methods, RpcCallContext> = {
  'adopt.status': (_params, { adoption }) => adoption.status(),

  'adopt.check': ({ memberId, version }, { adoption }) => adoption.check(memberId, version),

  async 'adopt.prepare'({ memberId, version }, { adoption }) {
    await adoption.prepare(memberId, version);
    return {};
  },

  async 'adopt.take'({ spec, certificates }, { adoption, identity, reconciler, onSpec }) {
    if (spec.cluster.name !== identity.cluster || spec.node !== identity.node)
      throw new Fault(
        'refused',
        `the configuration is for ${spec.cluster.name}/${spec.node}, but this agent is ${identity.cluster}/${identity.node}`,
      );
    await adoption.take(spec, certificates, reconciler);
    onSpec(spec);
    return {};
  },

  async 'adopt.undo'(_params, { adoption, host, reconciler, onSpec }) {
    await adoption.undo(reconciler);
    const previous = await host.store.spec();
    if (previous !== undefined) onSpec(previous);
    reconciler.healer.wake();
    return {};
  },

  'adopt.finish': async (_params, { adoption }) => ({ backups: await adoption.finish() }),

  'pki.existing': async (member, { host }) => (await findExistingTls(host, member)).tls,

  'pki.import': (member, { host, reconciler }) =>
    reconciler.mutex.run(async () => {
      const { tls, keys } = await findExistingTls(host, member);
      if (tls.problems[0] !== undefined) throw new Fault('refused', tls.problems[0]);
      for (const purpose of ['etcd', 'peer'] as const)
        if (tls[purpose] !== null) await saveAdoptedKey(host, purpose, tls[purpose].chain, keys[purpose]!);
      const paths = tls.caKeys.map(({ path }) => path);
      await recordCaKeyFiles(host, { authorities: caCertificatesOf([tls.etcd, tls.peer]), paths });
      return tls;
    }),

  async 'pki.caKey'({ member, publicKeySha256 }, { host }) {
    if ((await host.store.spec()) !== undefined || (await installedCertificates(host)) !== undefined)
      throw new Fault('refused', 'a CA key can be read only before the node is adopted');
    const { tls } = await findExistingTls(host, member);
    const desired = caCertificatesOf([tls.etcd]).filter(
      (pem) => readCertificate(pem).publicKeySha256 === publicKeySha256,
    );
    for (const { path } of tls.caKeys) {
      const found = await findMatchingKey(host.files, path, desired);
      if (found === undefined) continue;
      host.log.warn({ path }, 'sending the CA key to the coordinator');
      return { key: found.key };
    }
    throw new Fault('refused', 'this host has no key for that client CA');
  },

  'pki.caKeyFiles': async (_params, { host }) => ({ paths: await caKeyFiles(host) }),
};
