/**
 * Keeps etcd's TLS files and the agent's copies of them identical. The copies are authoritative only while they are intact:
 * a damaged copy is never installed, and is restored from etcd's file.
 */
import { basename, join } from 'node:path';
import {
  isCertificateFile,
  isIntactCaBundle,
  isIntactChain,
  isKeyPair,
  isPrivateKey,
  splitCertificates,
} from '@etcd-agent/pki';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { memoizeByText } from '../host/memoize-by-text.js';
import { readOptionalText } from '../host/read-optional-text.js';
import { replaceDamagedFile } from '../host/state/state-file.js';
import { damagedFiles, installPems } from '../member/config/etcd-files.js';
import { checkRevocationLists } from '../member/config/revocation-files.js';
import { adoptedKeyPath } from './adopted-keys.js';
import { keyForCertificate, keyPath, readCompletePems, readKey } from './stored-pems.js';

type FileCheck =
  | { readonly kind: 'intact' }
  | { readonly kind: 'damaged'; readonly which: string[] }
  | { readonly kind: 'lost'; readonly why: string };

/** Checks etcd.conf, the TLS files and their copies. The agent can repair `damaged` files, but not `lost` ones. */
export async function checkEtcdFiles(host: AgentHost, spec: MemberSpec): Promise<FileCheck> {
  const copies = await checkCopies(host);
  const lists = await checkRevocationLists(host);
  const [lost] = [...copies.lost, ...lists.lost];
  if (lost !== undefined)
    return { kind: 'lost', why: `${lost} is missing or damaged; to reissue it, run: coordinator bootstrap` };
  const pems = copies.repairs.length === 0 ? await readCompletePems(host) : undefined;
  const which = [
    ...copies.repairs.map(({ path }) => path),
    ...lists.damaged,
    ...(pems === undefined ? [] : await damagedFiles(host, spec, pems)),
  ];
  return which.length === 0 ? { kind: 'intact' } : { kind: 'damaged', which };
}

/** Repairs the copies and installs them. If a certificate or key is lost, changes nothing and returns false. */
export async function restoreTlsFiles(host: AgentHost): Promise<boolean> {
  const { lost, repairs } = await checkCopies(host);
  if (lost.length > 0) return false;
  for (const { path, text } of repairs) await replaceDamagedFile(host.files, path, text);
  const pems = await readCompletePems(host);
  if (pems === undefined) return false;
  await installPems(host, pems);
  return true;
}

interface CopyCheck {
  readonly lost: readonly string[];
  readonly repairs: readonly { readonly path: string; readonly text: string }[];
}

async function checkCopies(host: AgentHost): Promise<CopyCheck> {
  const [etcd, peer] = await Promise.all([checkCopiesOf(host, 'etcd'), checkCopiesOf(host, 'peer')]);
  return { lost: [...etcd.lost, ...peer.lost], repairs: [...etcd.repairs, ...peer.repairs] };
}

const parts = ['ca', 'certificate', 'key'] as const;
type Part = (typeof parts)[number];
/** The paths or the contents of the files for one of etcd's ports. */
type TlsSet = Readonly<Record<Part, string>>;

async function checkCopiesOf(host: AgentHost, purpose: 'etcd' | 'peer'): Promise<CopyCheck> {
  const { files, paths } = host;
  const read = async (path: string) => (await readOptionalText(files, path)) ?? '';
  const caPath = paths[`${purpose}Ca`];
  const certificatePath = paths[`${purpose}Cert`];
  const copyPaths: TlsSet = {
    ca: join(paths.certificatesDir, basename(caPath)),
    certificate: join(paths.certificatesDir, basename(certificatePath)),
    key: keyPath(host, purpose),
  };
  const certificate = await read(copyPaths.certificate);
  const copies: TlsSet = {
    ca: await read(copyPaths.ca),
    certificate,
    key: (await keyForCertificate(host, purpose, certificate)) ?? '',
  };
  const damage = findDamage(copies);
  if (damage === undefined) return { lost: [], repairs: [] };

  const installed: TlsSet = {
    ca: await read(caPath),
    certificate: await read(certificatePath),
    key: await read(paths[`${purpose}Key`]),
  };
  const different = parts.filter((part) => copies[part] !== installed[part]);
  // etcd may work with these files, for example with an adopted CA whose issuer it does not know.
  if (different.length === 0 && damage.isLoadable) return { lost: [], repairs: [] };
  if (findDamage(installed) !== undefined) return { lost: [copyPaths[damage.part]], repairs: [] };

  const repairs = different
    .filter((part) => part !== 'key')
    .map((part) => ({ path: copyPaths[part], text: installed[part] }));
  if ((await keyForCertificate(host, purpose, installed.certificate)) !== installed.key) {
    const adopted = adoptedKeyPath(host, purpose);
    if (await files.exists(adopted))
      repairs.push({ path: adopted, text: splitCertificates(installed.certificate)[0] + installed.key });
    else if ((await readKey(host, purpose)) === undefined)
      repairs.push({ path: copyPaths.key, text: installed.key });
    // The key is intact but new, and awaits its certificate.
    else return { lost: [copyPaths.certificate], repairs: [] };
  }
  // Without any copy, etcd's file may be from another installation.
  for (const { path } of repairs) if (!(await files.exists(path))) return { lost: [path], repairs: [] };
  return { lost: [], repairs };
}

interface Damage {
  readonly part: Part;
  /** Whether only a signature is invalid, which does not prevent etcd from starting. */
  readonly isLoadable: boolean;
}

function findDamage(set: TlsSet): Damage | undefined {
  return findDamageInJson(JSON.stringify(set));
}

const findDamageInJson = memoizeByText((json): Damage | undefined => {
  const { ca, certificate, key } = JSON.parse(json) as TlsSet;
  if (!isCertificateFile(ca)) return { part: 'ca', isLoadable: false };
  if (!isPrivateKey(key)) return { part: 'key', isLoadable: false };
  if (!isKeyPair(certificate, key)) return { part: 'certificate', isLoadable: false };
  if (!isIntactCaBundle(ca, certificate)) return { part: 'ca', isLoadable: true };
  if (!isIntactChain(certificate, ca)) return { part: 'certificate', isLoadable: true };
  return undefined;
});
