/** The diagnosis of what an operator does by hand on a systemd host. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll } from 'vitest';
import { runProgram } from '../support/programs.js';
import { CoordinatorHost } from '../worlds/incidents/coordinator-host.js';
import { testIncidents } from '../worlds/incidents/run-incident.js';
import { type LabSite, systemdIncidents } from '../worlds/incidents/table/systemd.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster } from './lab/operator.js';
import { checkoutDir, labNamespace, runDir } from './lab/paths.js';

const agentUnit = readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');

await hostSuite((host) => host.write('/etc/systemd/system/etcd-agent.service', agentUnit), defineTests);

function defineTests(lab: Lab): void {
  const site: LabSite = {
    lab,
    clusterName: 'etcd-cluster',
    host: new CoordinatorHost(lab.stateDir, runDir, (command, options) =>
      runProgram('ip', ['netns', 'exec', labNamespace, ...command], options),
    ),
    placeholders: new Map([[runDir, '/srv']]),
    close: async () => {},
  };

  beforeAll(() => createCluster(lab));

  testIncidents(systemdIncidents.map((incident) => ({ ...incident, open: async () => site })));
}
