// What `npm run bench` without a name runs of each benchmark, and which of its figures go into the one table. One that is not in here
// runs with its own defaults and prints its own table, as does an entry without `rows`.

const milliseconds = ({ median }) => `${median.toFixed(0)} ms`;

/** `ratio`: of each pair; the target is its, unless a unit stands there. */
function beside(what, ours, floor, ratio, target) {
  return { what, median: milliseconds(ours), floor: milliseconds(floor), ratio: ratio?.median, target };
}

export const shortRuns = {
  agent: {
    args: [],
    rows: ({ floor, idle: [idle], scraped, targets }) =>
      [
        ['idle agent, CPU', idle, 'cpuPercent', '%', targets.idle],
        ['scraped agent, CPU', scraped, 'cpuPercent', '%', targets.scraped],
        ['scraped agent, RSS', scraped, 'rssMB', 'MB', targets.scraped],
      ].map(([what, used, name, unit, target]) => ({
        what,
        median: `${used[name].toFixed(unit === '%' ? 2 : 0)} ${unit}`,
        floor: `${floor[name].toFixed(unit === '%' ? 2 : 0)} ${unit}`,
        target: `≤ ${target[name]} ${unit}`,
      })),
  },
  bootstrap: {
    args: ['--rounds', '8', '--timings', '500/2500'],
    rows: ({ sets }) =>
      sets.map(({ heartbeatMs, electionMs, oursMs, floorMs, ratioOfFastest }) =>
        beside(
          `bootstrap, ${heartbeatMs}/${electionMs} ms, fastest run`,
          { median: oursMs.min },
          { median: floorMs.min },
          { median: ratioOfFastest },
        ),
      ),
  },
  cli: {
    args: ['--rounds', '7'],
    rows: ({ ways }) =>
      ways.flatMap(({ name, bareNodeMs, helpMs, helpRatio, statusMs, statusRatio }) => [
        beside(`coordinator --help, ${name}`, helpMs, bareNodeMs, helpRatio, '≤ 1.5'),
        beside(`coordinator status, ${name}`, statusMs, bareNodeMs, statusRatio),
      ]),
  },
  clients: {
    args: ['--keys', '60000', '--only', 'restart,compact,defrag'],
    rows: ({ results }) =>
      results.map(({ name, writePauseMs }) => ({
        what: `${name}, longest write pause`,
        median: `${writePauseMs} ms`,
        floor: '',
        target: 'no lease lost',
      })),
  },
  data: {
    args: ['--only', 'restore', '--rounds', '3'],
    rows: ({ restore: { outageMs, oursMs, floorMs, outageRatio, commandRatio } }) => [
      beside('restore, etcd does not serve', outageMs, floorMs, outageRatio, '≤ 1.3'),
      beside('restore, start to exit', oursMs, floorMs, commandRatio, '≤ 3'),
    ],
  },
  'data-log': {
    args: ['--keys', '300000'],
    rows: ({ rows, floorSeconds }) =>
      rows.map(({ what, seconds }) => ({
        what: `data log, ${what}`,
        median: `${seconds.toFixed(1)} s`,
        floor: `${floorSeconds.toFixed(1)} s`,
        ratio: seconds / floorSeconds,
      })),
  },
  defrag: {
    args: ['--keys', '100000'],
    rows: ({ oursMs, floorMs, ratio, ratioMax }) => [
      beside('defrag', { median: oursMs }, { median: floorMs }, { median: ratio }, `≤ ${ratioMax}`),
    ],
  },
  downtime: { args: ['--restarts', '10', '--reboot-rounds', '3'] },
  heal: {
    args: ['--wiped-follower', '--killed', '--rounds', '2'],
    rows: ({ faults }) =>
      faults.map(({ name, oursMs, floorMs, ratio, beyondMs }) =>
        beside(name, oursMs, floorMs, ratio, `≤ floor + ${beyondMs} ms`),
      ),
  },
  integrity: {
    args: ['--megabytes', '100', '--only', 'idle,snapshot'],
    rows: ({ results: [idle, ...checks] }) =>
      checks.map(({ name, renewalGapMs }) => ({
        what: `${name} check, longest lease renewal gap`,
        median: `${renewalGapMs} ms`,
        floor: `${idle.renewalGapMs} ms`,
        target: 'no lease lost',
      })),
  },
  rolling: {
    args: ['--rounds', '3'],
    rows: ({ results }) =>
      results.map(({ name, oursMs, floorMs, ratio, target }) =>
        beside(name, oursMs, floorMs, ratio, target && `≤ ${target.max} ${target.unit}`.trim()),
      ),
  },
  saturated: {
    args: ['--seconds', '60', '--after', '10'],
    rows: ({ transfers }) => [
      {
        what: 'saturated cluster, leadership transfers',
        median: `${transfers.length}`,
        floor: '',
        target: '0',
      },
    ],
  },
  scale: {
    args: ['--keys', '150000', '--cases', 'routine,until'],
    rows: ({ results: [{ rows }] }) =>
      rows.map(({ what, seconds, floorSeconds, ratioMax }) => ({
        what,
        median: `${seconds.toFixed(1)} s`,
        floor: floorSeconds ? `${floorSeconds.toFixed(1)} s` : '',
        ratio: floorSeconds && seconds / floorSeconds,
        target: floorSeconds && ratioMax && `≤ ${ratioMax}`,
      })),
  },
  slow: {
    args: [],
    rows: ({ ours, floor, ratioMax }) => [
      beside(
        'write, 60 s after the leader slows',
        { median: ours.afterMs },
        { median: floor.afterMs },
        undefined,
        `≤ ${(ratioMax * ours.beforeMs).toFixed(0)} ms`,
      ),
    ],
  },
  users: {
    args: ['--applications', '20', '--rounds', '3'],
    rows: ({ rows }) =>
      rows.map(({ applications, issueMs, floorMs }) =>
        beside(
          `certs client, ${applications} applications`,
          { median: issueMs },
          { median: floorMs },
          { median: issueMs / floorMs },
        ),
      ),
  },
  writes: {
    args: [],
    rows: ({ oursPerSecond, floorPerSecond, ratio, ratioMin }) => [
      {
        what: 'writes with agents',
        median: `${oursPerSecond.toFixed(0)}/s`,
        floor: `${floorPerSecond.toFixed(0)}/s`,
        ratio: ratio.value,
        target: `≥ ${ratioMin}`,
      },
    ],
  },
  salvage: {
    args: ['--keys', '60000'],
    rows: ({ megabytes, pairs: [{ oursMs, floorMs }] }) => [
      beside(
        `salvage, ${megabytes} MB`,
        { median: oursMs },
        { median: floorMs },
        { median: oursMs / floorMs },
      ),
    ],
  },
};
