// The two packages, as data: what they are called, what they say of themselves, what they need, and the files that are not
// made from the program.

const agent = {
  name: 'etcd-agent',
  program: 'agent',
  command: 'etcd-agent',
  summary: 'Manages etcd on this host',
  description: [
    'A daemon that manages the configuration, certificates, data directory and',
    'service of the local etcd member. After the coordinator (package',
    'etcd-coordinator) has bootstrapped a cluster, the agents repair failed',
    'members automatically. The package includes a Node.js runtime but not etcd.',
    'Installing it does not enable or start any service.',
  ],
  manual: {
    section: 8,
    files: [
      ['/etc/etcd-agent/agent.yaml', 'configuration file; lists every setting with its default'],
      ['/var/lib/etcd-agent', 'agent identity, keys and persistent state'],
      ['/etc/etcd', 'configuration and certificates for etcd, written by the agent'],
      [
        '/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf',
        'drop-in that controls how etcd starts, written by the agent',
      ],
    ],
    seeAlso: ['coordinator(1)', 'systemctl(1)', 'etcd(1)'],
    exitCodes: [
      ['0', 'success'],
      ['1', 'failure; see the end of the output for the reason'],
      ['2', 'invalid command line or configuration'],
    ],
  },
  /** Of this checkout, and where they go. */
  files: [
    { from: 'agent/systemd/etcd-agent.service', path: '/usr/lib/systemd/system/etcd-agent.service' },
    { from: 'packaging/etcd-agent/sysusers.conf', path: '/usr/lib/sysusers.d/etcd-agent.conf' },
    { from: 'packaging/etcd-agent/tmpfiles.conf', path: '/usr/lib/tmpfiles.d/etcd-agent.conf' },
    { from: 'packaging/etcd-agent/agent.yaml', path: '/etc/etcd-agent/agent.yaml', configuration: true },
    {
      from: 'packaging/etcd-agent/needrestart.conf',
      path: '/etc/needrestart/conf.d/etcd-agent.conf',
      configuration: true,
    },
    { from: 'packaging/etcd-agent/profile.sh', path: '/etc/profile.d/etcd-agent.sh', configuration: true },
  ],
  // An agent is mostly idle, so the optimizing compiler, a growing heap and V8's helper threads cost more than they save.
  // Maglev stays enabled, because the WAL scan needs it, but compiles only code that is as busy as that scan.
  nodeFlags: [
    '--no-opt',
    '--optimize-for-size',
    '--single-threaded',
    '--v8-pool-size=1',
    '--invocation-count-for-maglev=10000',
    // Discard code that is no longer used, such as that of a bootstrap. V8 never discards Sparkplug's code.
    '--no-sparkplug',
    '--bytecode-old-age=2',
    // These cells help only optimized code, and cost the interpreter an allocation per captured variable.
    '--no-function-context-cells',
  ],
  // By default, glibc keeps a separate heap for each thread.
  environment: ['MALLOC_ARENA_MAX=1'],
  isCompiled: false,
  scripts: {
    deb: ['postinst', 'prerm', 'postrm'],
    rpm: ['post', 'preun', 'postun', 'posttrans'],
  },
  needsSystemd: true,
};

/** Renews certificates daily. */
const timer = 'packaging/etcd-coordinator/etcd-coordinator-certs';

const coordinator = {
  name: 'etcd-coordinator',
  program: 'coordinator',
  command: 'coordinator',
  // For hosts on which another program is called coordinator.
  alias: 'etcd-coordinator',
  summary: 'Bootstraps and manages etcd clusters',
  description: [
    'The coordinator command creates an etcd cluster from hosts that run',
    'etcd-agent. It manages the certificate authorities, checks the hosts, starts',
    'the members, and reports cluster health and agent activity.',
    'The package includes a Node.js runtime and the etcd-agent package.',
  ],
  manual: {
    section: 1,
    files: [
      ['/var/lib/etcd-coordinator', 'state directory for root: CA keys, topology and audit log'],
      ['/var/lib/etcd-coordinator-clusters', 'state directories of further clusters'],
      ['/var/lib/etcd-coordinator-recovery', 'new recovery files, until you move them off the host'],
      ['~/.local/state/etcd-coordinator*', 'the same directories for other users'],
    ],
    seeAlso: ['etcd-agent(8)', 'etcdctl(1)'],
    exitCodes: [
      ['0', 'success'],
      ['1', 'failure'],
      ['2', 'invalid command line or topology, or confirmation is required but there is no terminal'],
      [
        '3',
        'degraded: for example, a voter or an agent is down, an alarm is active, or a salvage is incomplete',
      ],
      ['4', 'no quorum'],
      ['5', 'unreachable'],
      ['6', 'refused by a safety check'],
      ['7', 'certificate or identity error'],
      ['8', 'with apply or upgrade, --dry-run and --exit-code: changes are pending'],
      ['130', 'interrupted'],
    ],
  },
  files: [
    { from: `${timer}.service`, path: '/usr/lib/systemd/system/etcd-coordinator-certs.service' },
    { from: `${timer}.timer`, path: '/usr/lib/systemd/system/etcd-coordinator-certs.timer' },
    { from: `${timer}.sh`, path: '/usr/lib/etcd-coordinator/renew-certificates', mode: 0o755 },
    // Enabled with the package, whatever the presets of the distribution say; `systemctl mask` ends it.
    {
      link: '../etcd-coordinator-certs.timer',
      path: '/usr/lib/systemd/system/timers.target.wants/etcd-coordinator-certs.timer',
    },
    // Templates: the operator enables an instance that is named after the target directory.
    ...['etcd-coordinator-fetch@.service', 'etcd-coordinator-fetch@.timer'].map((name) => ({
      from: `packaging/etcd-coordinator/${name}`,
      path: `/usr/lib/systemd/system/${name}`,
    })),
  ],
  // None: with flags for V8, Node compiles its own modules anew, and would refuse the compiled code of the program.
  nodeFlags: [],
  isCompiled: true,
  // Its package of the same format and architecture, which `apply` installs on the nodes.
  carries: agent,
  scripts: { deb: ['postinst', 'prerm'], rpm: ['post', 'preun', 'postun'] },
  needsSystemd: false,
};

export const packages = [agent, coordinator];

/** The supported architectures: Debian's name for each, which the build uses, and RPM's. */
export const rpmArchitectures = { amd64: 'x86_64', arm64: 'aarch64' };

/** Where a package has its program on a host. */
export function folderOf({ name }) {
  return `/usr/lib/${name}`;
}
