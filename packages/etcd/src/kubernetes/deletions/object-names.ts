/** The names of objects in the output, and the spellings that `--only` accepts. */
import { cascadeTargetAt, helmReleaseAt, type ObjectPath, resourceNames } from '../key-layout.js';
import { printableText } from '../objects.js';

/** kubectl's short names of built-in resources. */
const shortNames: ReadonlyMap<string, string> = new Map([
  ['configmaps', 'cm'],
  ['cronjobs', 'cj'],
  ['daemonsets', 'ds'],
  ['deployments', 'deploy'],
  ['horizontalpodautoscalers', 'hpa'],
  ['ingress', 'ing'],
  ['networkpolicies', 'netpol'],
  ['poddisruptionbudgets', 'pdb'],
  ['pods', 'po'],
  ['replicasets', 'rs'],
  ['serviceaccounts', 'sa'],
  ['statefulsets', 'sts'],
  ['storageclasses', 'sc'],
  [resourceNames.claim, 'pvc'],
  [resourceNames.namespace, 'ns'],
  [resourceNames.service, 'svc'],
  [resourceNames.volume, 'pv'],
]);

/** Names an object as `KIND/[NAMESPACE/]NAME`. All versions of a Helm release share one name. */
export function objectName(path: ObjectPath, kind: string | undefined): string {
  const helm = helmReleaseAt(path);
  if (helm !== undefined) return helmReleaseName(helm.release);
  return `${cascadeTargetAt(path)?.kind ?? kind}/${qualifiedName(path)}`;
}

export function helmReleaseName(release: string): string {
  return `helm-release/${printableText(release, 'latin1')}`;
}

/** Returns the object's name, its key, and as in kubectl, its short, singular and plural kind, with or without the group. */
export function spellingsOf(path: ObjectPath, kind = ''): string[] {
  const [plural = '', storedGroup = ''] =
    path.resource === resourceNames.service ? ['services'] : path.resource.split('/').reverse();
  // An opaque object has its resource instead of a kind.
  const [singular = '', ...group] =
    kind === path.resource ? [singularOf(plural), storedGroup] : kind.split('.');
  const kinds = [singular, plural, shortNames.get(path.resource) ?? singular].flatMap((each) => [
    each,
    [each, ...group].filter(Boolean).join('.'),
  ]);
  const names = kinds.map((each) => `${each}/${qualifiedName(path)}`);
  return [...new Set([objectName(path, kind), printableText(path.key, 'latin1'), ...names])];
}

/** A kind is case-insensitive. */
export function normalizeObjectName(typed: string): string {
  return typed.replace(/^[^/]+/, (kind) => kind.toLowerCase());
}

function qualifiedName({ namespace, name }: ObjectPath): string {
  return printableText([namespace, name].filter(Boolean).join('/'), 'latin1');
}

function singularOf(plural: string): string {
  return plural.replace(/ies$/, 'y').replace(/(?<=ss)es$|(?<!s)s$/, '');
}
