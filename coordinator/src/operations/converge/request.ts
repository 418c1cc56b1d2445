/** The input of `apply`. */
import type { ParsedTopology } from '../../store/topology/read.js';
import type { Canary } from '../rolling/restart-members.js';
import type { InstallTarget } from '../setup/install-agent/context.js';
import type { LocalPackage } from '../setup/install-agent/plan/plan.js';
import type { SshSettings } from '../setup/install-agent/ssh.js';

/** The options for installing agents over ssh. */
export interface SshAccess {
  /** The agent packages. If empty, the hosts keep the agent that they already have. */
  readonly packages: readonly LocalPackage[];
  readonly settings: SshSettings;
  readonly parallel: number;
  /** The command that resumes an interrupted run. */
  readonly resume: string;
}

export interface ConvergeRequest extends SshAccess {
  readonly file: string;
  readonly reading: ParsedTopology;
  readonly remove: readonly string[];
  readonly disconnectClients: boolean;
  readonly canary: Canary | undefined;
  /** Replaces the default path of a new recovery file. */
  readonly recoveryFile: string | undefined;
  /** Every node in the file, with its ssh destination. */
  readonly targets: readonly InstallTarget[];
  readonly dryRun: boolean;
  /** Whether a lost host may be replaced. `unconfirmed` means that `--yes` was given without `--confirm`. */
  readonly replacement: 'allowed' | 'unconfirmed';
}
