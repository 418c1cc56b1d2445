/** Refuses a restore that writes more than the operator probably meant, or that a running Kubernetes would undo. */
import { controlsPostgres, decodeLatin1, formatKey, isStolonKey, kubernetes } from '@etcd-agent/etcd';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../base/advice/warning.js';
import { parseEscapedKey } from './key-text.js';
import { isWritten, type SourceAndLiveKey } from './plan/restore-plan.js';
import { isSiblingKey, siblingsOverride, slash } from './plan/siblings.js';
import { fullRestoreCommand, type KeyRestoreRequest } from './restore-request.js';

const shownKeysMax = 5;

/** Sorts the keys that a restore would write, as they stream past. */
export class WriteReview {
  private readonly prefix: Uint8Array;
  private readonly siblings = new KeySample();
  private readonly objects = new KeySample();
  private readonly postgres = new KeySample();
  private hasOwnKey = false;
  private hasOwnPath = false;

  constructor(private readonly request: KeyRestoreRequest) {
    this.prefix = parseEscapedKey(request.prefix);
  }

  get writesObjects(): boolean {
    return this.objects.count > 0;
  }

  add(pair: SourceAndLiveKey): void {
    const { source, live } = pair;
    const { exact, deleted, overwrite } = this.request;
    if (source === undefined) return;
    const { key, value } = source;
    this.hasOwnKey ||= key.length === this.prefix.length;
    this.hasOwnPath ||= key[this.prefix.length] === slash;
    if (!isWritten(pair, overwrite)) return;
    // The undo of a delete selects its keys by their revision.
    if (deleted === undefined && isSiblingKey(key, this.prefix)) this.siblings.add(key);
    const name = decodeLatin1(key);
    if ((exact || isStolonKey(name)) && controlsPostgres(name, value)) this.postgres.add(key);
    if (!kubernetes.isStoredObject(key, value) || (exact && live !== undefined)) return;
    const isOwnerlessUndo =
      deleted !== undefined && live === undefined && kubernetes.readObjectContent(value)?.owners.length === 0;
    if (!isOwnerlessUndo) this.objects.add(key);
  }

  /** Throws Failure for a harm that no option has asked for. */
  check(isApiServerRunning: boolean): Warning[] {
    return [...this.checkSiblings(), ...this.checkObjects(isApiServerRunning), ...this.postgresWarnings()];
  }

  private checkSiblings(): Warning[] {
    const { prefix, withSiblings = false, dryRun } = this.request;
    if (this.siblings.count === 0) return [];
    // If both a key and a path have this name, it takes two commands to restore them.
    const narrower = [
      ...(this.hasOwnPath || !this.hasOwnKey ? [{ prefix: `${prefix}/` }] : []),
      ...(this.hasOwnKey ? [{ exact: true }] : []),
    ];
    const harm = {
      what: `${prefix} has no final slash, so it matches other paths than ${prefix}/`,
      where: [this.siblings.text],
      next: narrower
        .map((form) => `${fullRestoreCommand({ ...this.request, ...form })}${dryRun ? ' --dry-run' : ''}`)
        .join('\n'),
    };
    const isPreset = kubernetes.resetPrefixPresets.openshift.some((each) => each === prefix);
    return [refuseHarm(harm, siblingsOverride(withSiblings || isPreset))];
  }

  private checkObjects(isApiServerRunning: boolean): Warning[] {
    const { exact, force, dryRun } = this.request;
    if (!this.writesObjects) return [];
    const risk = 'Kubernetes deletes restored objects whose owners are missing';
    const advice = 'to undo a deletion with all checks, use --objects, --namespace or --crd';
    if (!isApiServerRunning || exact) return [warning(exact ? 'requested' : 'unknown', `${risk}; ${advice}`)];
    const harm = {
      what: 'a Kubernetes API server is running, so its controllers would act on a partly restored prefix',
      where: [this.objects.text],
      cause: risk,
      next: `${advice}\nor ${kubernetes.stopApiServersAdvice}\nthen: ${rerunCommand()}`,
    };
    const isGiven = force === true || dryRun === true;
    return [refuseHarm(harm, { flag: '--force', isGiven, effect: 'writes the objects while it runs' })];
  }

  private postgresWarnings(): Warning[] {
    if (this.postgres.count === 0) return [];
    return [
      warning(
        this.request.exact ? 'requested' : 'unknown',
        `Patroni or Stolon appears to use ${this.postgres.text}; an outdated value can end a pause, drop replication slots and LOSE COMMITTED ROWS`,
      ),
    ];
  }
}

class KeySample {
  count = 0;
  private readonly shown: string[] = [];

  add(key: Uint8Array): void {
    this.count += 1;
    if (this.count <= shownKeysMax) this.shown.push(formatKey(key));
  }

  get text(): string {
    const more = this.count > shownKeysMax ? ` and ${this.count - shownKeysMax} more` : '';
    return `${this.shown.join(', ')}${more}`;
  }
}
