/**
 * Installs the agent on one host and waits for the agent to respond. The plan is recomputed after the package is
 * installed, because only the agent can report whether the host is already enrolled. Every step is idempotent.
 */

import { manualInstallAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import { sudoUser } from '../../../base/sudo.js';
import { buildHostSshCalls, type HostSshCalls } from './calls.js';
import type { AgentInstallContext, InstallTarget } from './context.js';
import { desiredHostStateFor, joinTokenFor } from './desired-state.js';
import { type AgentInstallPlan, type AgentInstallStep, planAgentInstall } from './plan/plan.js';
import { type HostProbe, parseHostProbe } from './plan/probe.js';
import { packageSignatureAdvice } from './plan/signature.js';
import { manualSshCommand, remoteOutput, runSshCall, type SshCall } from './ssh.js';
import { sshFailure } from './ssh-failure.js';
import { diagnoseUnreachableAgent, waitForInstalledAgent } from './wait-for-agent.js';

/**
 * Maximum number of output lines to show for a failed command. This is enough for two package installation attempts (a
 * heading plus four lines each).
 */
export const errorOutputLinesMax = 10;

/** The result for one host. `done` lists the completed steps even if a later step failed. */
export interface HostInstallOutcome {
  readonly version: string | undefined;
  readonly before: string | undefined;
  readonly done: readonly AgentInstallStep['kind'][];
  readonly kept: readonly string[];
  readonly failure: Failure | undefined;
  readonly runsEtcd?: HostProbe['runsEtcd'];
}

export interface HostObservation {
  readonly probe: HostProbe;
  readonly plan: AgentInstallPlan;
  readonly calls: HostSshCalls;
}

/** Probes a host and plans the installation without changing anything. Throws Failure if the probe fails. */
export async function observeHost(
  target: InstallTarget,
  context: AgentInstallContext,
  packageDone = false,
): Promise<HostObservation> {
  const { probe } = await probeHost(target, context);
  const plan = planAgentInstall(probe, await desiredHostStateFor(target, context), packageDone);
  const calls = buildHostSshCalls(target.host, context.settings, context.tag, probe.root.kind === 'sudo');
  return { probe, plan, calls };
}

/** Runs the inspection script on a host. Does not need a state directory. Throws Failure if the script fails. */
export async function probeHost(
  target: InstallTarget,
  context: Pick<AgentInstallContext, 'settings' | 'signal'>,
): Promise<{ readonly probe: HostProbe; readonly output: string }> {
  const output = await call(
    target,
    context,
    buildHostSshCalls(target.host, context.settings, '', false).probe(),
  );
  const reading = parseHostProbe(output);
  if (reading.kind === 'unreadable') {
    throw new Failure({
      exit: 'failed',
      what: `cannot inspect ${target.nodeAddress.name}: ${reading.why}`,
      where: [`${target.nodeAddress.name} (ssh ${target.host})`],
      cause: 'the remote account has no POSIX shell, or is restricted to a single command',
      next: `pass --user NAME with an account that has a shell, ${manualInstallAdvice}`,
    });
  }
  return { probe: reading.probe, output };
}

/** Returns the output of `probeStorageScript` for the node's directories. Throws Failure if the script fails. */
export function probeStorage(
  target: InstallTarget,
  context: Pick<AgentInstallContext, 'settings' | 'signal'>,
  { root }: HostProbe,
): Promise<string> {
  const { dataDir, walDir } = target.nodeAddress;
  const calls = buildHostSshCalls(target.host, context.settings, '', root.kind === 'sudo');
  const directories = walDir === undefined ? [dataDir] : [dataDir, walDir];
  return call(target, context, calls.probeStorage(directories), 'failed to inspect the disks');
}

/** Runs the installation steps on one host. Errors are returned in the outcome rather than thrown. */
export async function installAgentOnHost(
  target: InstallTarget,
  context: AgentInstallContext,
  first: HostObservation | Failure,
): Promise<HostInstallOutcome> {
  const work = new HostInstallation(target, context);
  try {
    if (first instanceof Failure) throw first;
    let observation = first;
    const { deb, rpm } = observation.probe.installed;
    work.before = deb ?? rpm;
    work.version = work.before;
    let remaining = stepsOf(target, observation, work);
    while (remaining.length > 0) {
      const [step, ...rest] = remaining;
      if (context.signal.aborted) throw interrupted();
      await work.execute(step!, observation);
      work.done.push(step!.kind);
      remaining = rest;
      if (step!.kind === 'install' || step!.kind === 'installFromRepository') {
        observation = await observeHost(target, context, true);
        assertInstalled(target, observation.probe, step!);
        work.version = observation.probe.installed.deb ?? observation.probe.installed.rpm;
        remaining = stepsOf(target, observation, work);
      }
    }
    return { ...work.outcome(undefined), runsEtcd: first.probe.runsEtcd };
  } catch (error) {
    const failure = context.signal.aborted ? interrupted() : error;
    return work.outcome(hostFailure(target, failure));
  } finally {
    await work.removeUploadDir();
  }
}

function stepsOf(
  { nodeAddress, host }: InstallTarget,
  { plan }: HostObservation,
  work: HostInstallation,
): readonly AgentInstallStep[] {
  if (plan.kind === 'steps') {
    work.kept = plan.kept;
    return plan.steps;
  }
  throw new Failure({
    exit: 'refused',
    what: `${nodeAddress.name}: ${plan.what}`,
    where: [`${nodeAddress.name} (ssh ${host})`],
    next: plan.next,
  });
}

/**
 * Throws Failure if the package manager reported success but did not install the package. This prevents an endless
 * retry loop.
 */
function assertInstalled(
  { nodeAddress }: InstallTarget,
  { installed, status }: HostProbe,
  step: AgentInstallStep,
): void {
  const found = step.kind === 'install' ? installed[step.file.kind] : (installed.deb ?? installed.rpm);
  const right = step.kind === 'install' ? found === step.file.version : found !== undefined;
  if (right && status.kind !== 'absent') return;
  throw new Failure({
    exit: 'failed',
    what: `the package manager on ${nodeAddress.name} reported success, but ${found === undefined ? 'etcd-agent is not installed' : `the installed etcd-agent version is ${found}`}`,
    next: `on ${nodeAddress.name}: check the apt or dnf log, and run: etcd-agent --version`,
  });
}

/** Runs the installation steps on one host. Keeps track of the step results and the temporary upload directory. */
class HostInstallation {
  readonly done: AgentInstallStep['kind'][] = [];
  kept: readonly string[] = [];
  before: string | undefined;
  version: string | undefined;
  private uploadDir: { readonly directory: string; readonly calls: HostSshCalls } | undefined;

  constructor(
    private readonly target: InstallTarget,
    private readonly context: AgentInstallContext,
  ) {}

  async execute(step: AgentInstallStep, { calls }: HostObservation): Promise<void> {
    const { target, context } = this;
    context.report(target.nodeAddress, stepLabels[step.kind]);
    switch (step.kind) {
      case 'copy':
        await call(
          target,
          context,
          calls.copy(step, await this.createUploadDir(calls)),
          'failed to copy the package',
        );
        return;
      case 'install': {
        const directory = await this.createUploadDir(calls);
        // The install script now owns the upload directory, and removes it even if the ssh connection drops.
        this.uploadDir = undefined;
        await call(target, context, calls.install(step, directory), 'failed to install the package');
        return;
      }
      case 'installFromRepository':
        await call(target, context, calls.installFromRepository(step), 'failed to install the package');
        return;
      case 'token':
        await call(
          target,
          context,
          calls.token(step.replacesCoordinator),
          'failed to install the join token',
          await joinTokenFor(target, context, step.which),
        );
        return;
      case 'enable':
        await call(target, context, calls.enable(), 'failed to start etcd-agent.service');
        return;
      case 'answer':
        return this.waitForAgent(calls);
    }
  }

  outcome(failure: Failure | undefined): HostInstallOutcome {
    const { before, version, done, kept } = this;
    return { before, version, done, kept, failure };
  }

  /** Tries to remove the upload directory, even after an interruption. If this fails, the next run removes it. */
  async removeUploadDir(): Promise<void> {
    const { uploadDir, context } = this;
    if (uploadDir === undefined) return;
    await runSshCall(
      { ...uploadDir.calls.removeUploadDir(uploadDir.directory), msMax: 5_000 },
      '',
      new AbortController().signal,
    );
    context.report(this.target.nodeAddress, 'cleaned up');
  }

  private async createUploadDir(calls: HostSshCalls): Promise<string> {
    if (this.uploadDir !== undefined) return this.uploadDir.directory;
    const output = await call(
      this.target,
      this.context,
      calls.createUploadDir(),
      'failed to create the upload directory for the package',
    );
    const directory = /^directory (\/var\/tmp\/etcd-agent-install\.[0-9a-f]+\.\w+)$/m.exec(output)?.[1];
    if (directory === undefined) {
      throw new Failure({
        exit: 'failed',
        what: `failed to create the upload directory on ${this.target.nodeAddress.name}`,
        where: lastLines(output),
        ...remoteFailureAdvice({ node: this.target.nodeAddress.name }),
      });
    }
    this.uploadDir = { directory, calls };
    return directory;
  }

  private async waitForAgent(calls: HostSshCalls): Promise<void> {
    const { target, context } = this;
    const result = await waitForInstalledAgent(target.nodeAddress, context.reach, context.signal);
    if (result.kind === 'answered') {
      this.version ??= result.version;
      return;
    }
    if (result.kind === 'failed' || context.signal.aborted) throw result.failure;
    const output = await call(target, context, calls.diagnose()).catch(() => '');
    throw diagnoseUnreachableAgent(target.nodeAddress, output, result.refused);
  }
}

const stepLabels: Readonly<Record<AgentInstallStep['kind'], string>> = {
  copy: 'copying the package',
  install: 'installing',
  installFromRepository: 'installing from the repository',
  token: 'installing the join token',
  enable: 'starting etcd-agent',
  answer: 'waiting for the agent',
};

/**
 * Runs a remote command and returns its output. Throws Failure on error. `whatFailed` is the message to use if the
 * remote command fails.
 */
async function call(
  { nodeAddress, host }: InstallTarget,
  { settings, signal }: Pick<AgentInstallContext, 'settings' | 'signal'>,
  what: SshCall,
  whatFailed = 'a command failed',
  joinToken = '',
): Promise<string> {
  const result = await runSshCall(what, joinToken, signal);
  if (signal.aborted) throw interrupted();
  const sshTarget = {
    node: nodeAddress.name,
    host,
    byHand: manualSshCommand(host, settings),
    sudoUser: sudoUser(),
  };
  const failure = sshFailure(sshTarget, result);
  if (failure !== undefined) throw failure;
  const output = remoteOutput(result);
  if (result.kind === 'exited' && result.code === 0) return output;
  throw new Failure({
    exit: 'failed',
    what: `${nodeAddress.name}: ${whatFailed}`,
    where: lastLines(output),
    ...(packageSignatureAdvice(nodeAddress.name, output) ??
      damagedPackageAdvice(output) ??
      uploadSpaceAdvice(nodeAddress.name, output) ??
      remoteFailureAdvice({ node: nodeAddress.name })),
  });
}

function lastLines(text: string): string[] {
  return text
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '')
    .slice(-errorOutputLinesMax);
}

function interrupted(): Failure {
  return new Failure({ exit: 'interrupted', what: 'interrupted' });
}

export function hostFailure({ nodeAddress }: InstallTarget, error: unknown): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new Failure({ exit: 'failed', what: `${nodeAddress.name}: ${message}` }, { cause: error });
}

function remoteFailureAdvice({ node }: { node: string }): Remedy {
  return { next: `fix the reported error on ${node}, then ${rerunAdvice}` };
}

function uploadSpaceAdvice(node: string, output: string): Remedy | undefined {
  if (!/(dd|mktemp): .*(No space left|Disk quota)/.test(output)) return undefined;
  return { next: `free up space in /var/tmp on ${node}, then ${rerunAdvice}` };
}

/** The upload's checksum has matched, so the operator's file is damaged. These are the messages of apt and rpm. */
function damagedPackageAdvice(output: string): { next: string } | undefined {
  if (!/Could not read meta data from|Payload SHA\d+ digest: BAD/.test(output)) return undefined;
  return { next: `replace the damaged --package file on this host, then ${rerunAdvice}` };
}
