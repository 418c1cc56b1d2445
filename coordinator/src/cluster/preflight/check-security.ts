/** Evaluates SELinux, fapolicyd, firewalld and FIPS mode. A component that is not active produces no finding. */
import type { FirewallPort, HostSecurityFacts, SelinuxFacts, SelinuxLabel } from '@etcd-agent/protocol';
import { selinuxFileContextPattern } from '@etcd-agent/protocol';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import type { Remedy } from '../../base/failure.js';
import { type PreflightFinding, type PreflightReport, preflightFinding } from './findings.js';

type Node = Pick<PreflightReport['nodeAddress'], 'name'>;

const statusCommands = {
  selinux: 'sestatus && matchpathcon /etc/etcd',
  fapolicyd: 'systemctl status fapolicyd',
  firewalld: 'firewall-cmd --list-all-zones',
  fips: 'cat /proc/sys/crypto/fips_enabled',
};

/** `reports` supplies the other nodes' probes of this node. */
export function checkHostSecurity(
  { nodeAddress: node, security: facts }: PreflightReport,
  reports: readonly PreflightReport[],
  isNewCluster = false,
): PreflightFinding[] {
  const unreachable = reports
    .flatMap(({ probes }) => probes)
    .filter(({ target, outcome }) => target.node === node.name && outcome.kind === 'failed')
    .map(({ target }) => target.door);
  return [
    ...(facts.selinux === undefined ? [] : selinux(node, facts.selinux)),
    ...(facts.fapolicyd === undefined ? [] : [fapolicyd(node, facts.fapolicyd)]),
    ...(facts.firewalld === undefined
      ? []
      : firewalld(node, facts.firewalld.ports, unreachable, isNewCluster)),
    ...(facts.fips === undefined ? [] : [fips(node, facts.fips)]),
    ...facts.errors.map(({ of, why }) =>
      preflightFinding(node, of, 'warn', `cannot be checked: ${why}`, {
        next: `on ${node.name}: ${statusCommands[of]}`,
      }),
    ),
  ];
}

function selinux(node: Node, facts: SelinuxFacts): PreflightFinding[] {
  const { mode, labels, booleans, domain } = facts;
  const problems = [
    ...labels.flatMap((label) => labelProblem(node, label, facts)),
    ...booleans.map(({ name, needed }) =>
      preflightFinding(
        node,
        'selinux',
        mode === 'enforcing' ? 'fail' : 'warn',
        `${mode}; boolean ${name} is ${needed ? 'off' : 'on'}, which denies the agent executable memory`,
        { next: `on ${node.name}: setsebool -P ${shellQuote(name)} ${needed ? 'on' : 'off'}` },
      ),
    ),
  ];
  if (domain === 'init_t')
    problems.push(
      preflightFinding(
        node,
        'selinux',
        'warn',
        `${mode}; etcd was started with a wrong label and runs in systemd's domain, init_t`,
        { next: `${coordinator()} restart ${node.name}` },
      ),
    );
  if (problems.length > 0) return problems;
  const types = labels.flatMap(({ role, actual }) => (actual === null ? [] : [`${role} ${actual}`]));
  const details = [...new Set(types), ...(domain === undefined ? [] : [`etcd runs as ${domain}`])];
  return [
    preflightFinding(node, 'selinux', 'ok', details.length === 0 ? mode : `${mode}; ${details.join(', ')}`),
  ];
}

/** Only the program's label can fail the check, because the agent labels the directories before it starts etcd. */
function labelProblem(
  node: Node,
  label: SelinuxLabel,
  { mode, hasSemanage }: SelinuxFacts,
): PreflightFinding[] {
  const { role, path, actual, byPolicy, needed } = label;
  const isDirectory = role !== 'program';
  const exists = actual !== null;
  // The agent adds the rule for a directory that it creates, if it has the tool to do so.
  if (!exists && (!isDirectory || needed === undefined || hasSemanage)) return [];
  const runs = actual === 'bin_t' || actual === 'usr_t' || actual?.endsWith('_exec_t');
  const result = mode === 'enforcing' && !isDirectory && !runs ? 'fail' : 'warn';
  const about = { node: node.name, path };
  if (needed !== undefined) {
    const steps = [
      ...(hasSemanage ? [] : [{ next: `on ${about.node}: dnf install -y policycoreutils-python-utils` }]),
      labelRuleMissingAdvice({ ...about, type: needed, isDirectory, exists }),
    ];
    const message = `${mode}; ${path} needs the label ${needed}, but the policy assigns ${byPolicy ?? 'none'}`;
    return [
      preflightFinding(node, 'selinux', result, message, { next: steps.map(({ next }) => next).join('\n') }),
    ];
  }
  if (actual === byPolicy) return [];
  const message = `${mode}; ${path} is labeled ${actual} instead of ${byPolicy}`;
  return [
    preflightFinding(node, 'selinux', result, message, {
      next: `on ${about.node}: restorecon -R ${shellQuote(about.path)}`,
    }),
  ];
}

/** Only warns, because the operator's own rules may allow an untrusted binary. */
function fapolicyd(
  node: Node,
  { permissive, untrusted, blockedDirectory }: NonNullable<HostSecurityFacts['fapolicyd']>,
): PreflightFinding {
  const mode = permissive ? 'permissive' : 'enforcing';
  const blocked = [...untrusted];
  const remedies =
    untrusted.length === 0 ? [] : [binaryUntrustedAdvice({ node: node.name, paths: untrusted })];
  if (blockedDirectory !== undefined) {
    blocked.push(`the uploads in ${blockedDirectory}`);
    remedies.push(directoryBlockedAdvice({ node: node.name, directory: blockedDirectory }));
  }
  if (blocked.length === 0)
    return preflightFinding(node, 'fapolicyd', 'ok', `${mode}; no etcd binary is blocked`);
  return preflightFinding(
    node,
    'fapolicyd',
    'warn',
    `${mode}; etcd may be blocked because fapolicyd does not trust ${blocked.join(', ')}`,
    { next: remedies.map(({ next }) => next).join('\n') },
  );
}

/** A closed port fails the check only if a probe confirms it, because a rule outside the zone may open the port. */
function firewalld(
  node: Node,
  ports: readonly FirewallPort[],
  unreachable: readonly string[],
  isNewCluster: boolean,
): PreflightFinding[] {
  return [...Map.groupBy(ports, ({ zone }) => zone)].map(([zone, inZone]) => {
    const inState = (state: FirewallPort['state']) => inZone.filter((each) => each.state === state);
    const closed = inState('closed');
    const temporary = inState('runtimeOnly');
    const wrong = [...closed, ...temporary];
    if (wrong.length === 0)
      return preflightFinding(node, 'firewalld', 'ok', `zone ${zone} allows ${portList(inZone)}`);
    const parts = [
      ...(closed.length === 0 ? [] : [`blocks ${portList(closed)}`]),
      ...(temporary.length === 0
        ? []
        : [`allows ${portList(temporary)} only until the next reload or reboot`]),
    ];
    const isBlocked = closed.some(({ door }) => unreachable.includes(door));
    return preflightFinding(
      node,
      'firewalld',
      isBlocked || (isNewCluster && temporary.length > 0) ? 'fail' : 'warn',
      `zone ${zone} ${parts.join(' and ')}`,
      zoneClosedAdvice({ node: node.name, zone, ports: wrong.map(({ port }) => port) }),
    );
  });
}

function portList(ports: readonly FirewallPort[]): string {
  return ports.map(({ door, port }) => `${door} port ${port}`).join(', ');
}

function fips(node: Node, { agent }: NonNullable<HostSecurityFacts['fips']>): PreflightFinding {
  const outside = agent ? 'upstream etcd builds' : "the agent's Node.js and upstream etcd builds";
  const message = `FIPS mode is on, but ${outside} do not use the host's validated cryptographic module`;
  return preflightFinding(node, 'fips', 'warn', message, {
    next: `if you need validated cryptography, see docs/guides/hardened-hosts.md#fips-mode; if the host does not need FIPS mode, on ${node.name}: fips-mode-setup --disable`,
  });
}

function labelRuleMissingAdvice({
  node,
  path,
  type,
  isDirectory,
  exists,
}: { readonly node: string; readonly path: string } & {
  readonly type: string;
  readonly isDirectory: boolean;
  readonly exists: boolean;
}): Remedy {
  const pattern = selinuxFileContextPattern(path, isDirectory ? 'tree' : 'file');
  const relabel = exists ? ` && restorecon -R ${shellQuote(path)}` : '';
  return { next: `on ${node}: semanage fcontext -a -t ${shellQuote(type)} ${shellQuote(pattern)}${relabel}` };
}

function directoryBlockedAdvice({ node, directory }: { node: string; directory: string }): Remedy {
  const rule = shellQuote(`allow perm=any all : dir=${directory}/`);
  return {
    next: `on ${node}: echo ${rule} >/etc/fapolicyd/rules.d/70-etcd-agent.rules && systemctl restart fapolicyd`,
  };
}

function binaryUntrustedAdvice({ node, paths }: { node: string; paths: readonly string[] }): Remedy {
  const adds = paths.map((path) => `fapolicyd-cli --file add ${shellQuote(path)} --trust-file etcd-agent`);
  return { next: `on ${node}: ${[...adds, 'fapolicyd-cli --update'].join(' && ')}` };
}

/** Changes both configurations instead of reloading, which would discard other runtime rules. */
function zoneClosedAdvice({
  node,
  zone,
  ports,
}: {
  node: string;
  zone: string;
  ports: readonly number[];
}): Remedy {
  const options = [`--zone=${shellQuote(zone)}`, ...ports.map((port) => `--add-port=${port}/tcp`)].join(' ');
  return { next: `on ${node}: firewall-cmd ${options} && firewall-cmd --permanent ${options}` };
}
