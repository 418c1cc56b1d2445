/** This release finishes or undoes an operation that an earlier release left unfinished. */
import { expect, test } from 'vitest';
import { runFixture, startAgentsOnly } from '../support/format-fixture.js';
import { programPaths } from '../support/programs.js';
import { needs } from '../tools/needs.js';

const isRoot = needs('root');

const waitForAgents = `timeout 120 sh -c 'until [ $(grep -c listening agents.log) -ge 3 ]; do sleep 0.2; done'`;

test.runIf(isRoot)('an unfinished destroy of format 16 completes', () => {
  const stdout = runFixture(
    '16-destroy',
    '3.5.30',
    `
    ${waitForAgents}
    coordinator destroy --yes --confirm playground
    ls -d playground/etcd?/agent/destroyed-*/identity.json playground/etcd?/data.quarantine-destroyed-*/member
    ls "$COORDINATOR_STATE"/destroyed-*/bootstrap.json recovery.txt.destroyed-*
    # An agent moves its last files after it has responded.
    timeout 60 sh -c 'while find playground -name unenrolling | grep -q .; do sleep 0.2; done' || true
    echo "unfinished: $(find playground -name unenrolling -o -path '*/coordinator/destruction.json')."
  `,
    { AGENT: programPaths.agent },
    startAgentsOnly,
  );
  expect(stdout).toContain('Cluster playground was destroyed');
  expect(stdout.match(/^playground\/etcd\d\/.*destroyed-/gm)).toHaveLength(6);
  expect(stdout).toContain('unfinished: .\n');
});

const restoreActions = {
  resumed: { command: 'restore --resume', keys: 'value-1 value-2 value-3' },
  undone: {
    command: 'restore undo --yes --confirm playground',
    keys: 'value-1 value-2 value-3 after-snapshot',
  },
};

for (const [fixture, ...actions] of [
  ['12-restore-begun', 'resumed'],
  ['12-restore-halfway', 'resumed'],
  ['12-restore-halfway', 'undone'],
  ['13-restore-begun', 'resumed', 'undone'],
  ['13-restore-halfway', 'undone'],
  ['16-restore-begun', 'resumed'],
] as const)
  test.runIf(isRoot)(
    `the unfinished restore of format ${fixture} is ${actions.join(' and ')} without its snapshot file`,
    () => {
      const steps = actions.map(
        (action) => `coordinator ${restoreActions[action].command}; echo "${action}: $(keys)"`,
      );
      const stdout = runFixture(
        fixture,
        '3.5.30',
        `
    keys() (eval "$(coordinator env)"; "$ETCDCTL" get key/ --prefix --print-value-only | xargs)
    ${waitForAgents}
    coordinator restore snapshot.db --dry-run || echo "refused: $?"
    rm snapshot.db
    ${steps.join('\n')}
    coordinator health
    coordinator snapshot save snapshot.db --verify
    coordinator snapshot list
    echo "mode: $(stat -c %a .)"
  `,
        { AGENT: programPaths.agent },
        // Format 12 set the mode of snapshots.dir to 0700, and the operator has restored it.
        `chmod 755 .; if [ -d share ]; then mount --bind share share; fi${startAgentsOnly}`,
      );
      expect(stdout).toMatch(/a restore has not finished.*^refused: 6$/ms);
      for (const action of actions) expect(stdout).toContain(`${action}: ${restoreActions[action].keys}\n`);
      expect(stdout).not.toContain('uncertain');
      expect(stdout).toContain('mode: 755\n');
    },
  );
