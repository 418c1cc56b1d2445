/**
 * Long timers that no setting controls. Tests of real processes shorten them with an environment variable, such as
 * `ETCD_AGENT_TEST_TIMERS=alarmPollMs=5000,settleMsMax=9000`. It is read once, so the values are constants.
 */
const defaults = {
  /** How long a command tries to reconnect while a host responds but its agent does not. Allows for an agent restart. */
  agentDownMsMax: 10_000,
  /** Alarm polling interval for etcd 3.3 and earlier. It is long because each poll writes to the raft log. */
  alarmPollMs: 60_000,
  /** A longer lag of the log archive makes `status` degraded. */
  archiveLagMsMax: 60_000,
  /** A wait that needs an operator makes `status` degraded after this long. */
  blockedMs: 60_000,
  /** `repeatedOutages` lasts at least this long after the last outage began. */
  outagesQuietMsMin: 120_000,
  /** A snapshot directory counts as hung after this long. A request must fail before the coordinator stops waiting. */
  directoryMsMax: 8_000,
  /** How often the agent samples the threads that wait for a disk, and probes the snapshot directory. */
  diskSampleMs: 5_000,
  /** How often stored snapshots and log segments are reread. A pass may take as long again, which makes a day. */
  scrubMs: 12 * 3_600_000,
  /** How long a rolling operation waits for a healthy cluster after each member, before it fails. */
  settleMsMax: 60_000,
  /**
   * Without a quorum, how long to wait for unreachable agents before starting etcd. They may be the only ones with a
   * record of this member's latest writes.
   */
  someUnaskedMsMax: 60_000,
  /** How often the agent checks its state files for damage. */
  stateCheckMs: 60_000,
  /** How long a latency figure must exceed its limit, and the period over which members are compared. */
  sustainedMs: 30_000,
};

type Timers = typeof defaults;

export const timers: Readonly<Timers> = readTimers(process.env.ETCD_AGENT_TEST_TIMERS ?? '');

/** Ignores unknown names, because tests pass the same value to agents of other releases. */
export function readTimers(overrides: string): Timers {
  const result = { ...defaults };
  for (const override of overrides.split(',')) {
    const [name = '', ms] = override.split('=');
    if (Object.hasOwn(defaults, name) && Number(ms) > 0) result[name as keyof Timers] = Number(ms);
  }
  return result;
}
