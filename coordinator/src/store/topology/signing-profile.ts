/**
 * Which profile of a cfssl signing configuration the certificates are made by. Most such files have an expiry in `default` and the
 * usages in a profile, which `cfssl gencert -profile` names. Pure.
 */
import type { ConfigJson, SigningProfile } from '@etcd-agent/pki';
import type { Path } from '@etcd-agent/strict-yaml';

export type ProfileChoice =
  /** There is no signing configuration. */
  | { readonly kind: 'none' }
  | { readonly kind: 'profile'; readonly profile: SigningProfile; readonly note?: string }
  | { readonly kind: 'problem'; readonly path: Path; readonly message: string };

/** etcd dials its peers, and checks its own gateway, with the server's certificate: both usages are needed. */
const usagesNeeded = ['server auth', 'client auth'] as const;

export function chooseProfile(config: ConfigJson | undefined, name: string | undefined): ProfileChoice {
  if (config === undefined)
    return name === undefined
      ? { kind: 'none' }
      : problem('profile', 'names a profile of the file under config, and there is none');
  const all = new Map([['default', config.default], ...config.profiles]);
  if (name !== undefined) {
    const profile = all.get(name);
    if (profile === undefined)
      return problem(
        'profile',
        `${name} is no profile of that file, which has ${[...all.keys()].join(', ')}`,
      );
    const why = unfit(profile);
    return why === undefined ? { kind: 'profile', profile } : problem('profile', `${name} ${why}`);
  }
  const why = unfit(config.default);
  const [only, ...more] = config.profiles;
  if (only === undefined || (config.hasDefault && why === undefined))
    return why === undefined
      ? { kind: 'profile', profile: config.default }
      : problem('config', `its default profile ${why}`);
  // Clusters have been made by such files, and their states must open.
  if (!config.hasDefault && (more.length > 0 || unfit(only[1]) !== undefined)) {
    const { expiry } = config.default;
    const note = `certificates last ${expiry}, by cfssl's own default: the file under config has none. To choose one of its profiles, set profile`;
    return { kind: 'profile', profile: config.default, note };
  }
  const fit = [...config.profiles].filter(([, profile]) => unfit(profile) === undefined);
  if (fit.length === 0) return problem('config', `its profile ${only[0]} ${unfit(only[1])}`);
  const [[fitting, profile], ...others] = fit as [[string, SigningProfile], ...typeof fit];
  // Beside it there are often one for servers and one for clients.
  if (others.length === 0)
    return { kind: 'profile', profile, note: `certificates are made by its profile ${fitting}` };
  const names = fit.map(([each]) => each).join(' or ');
  return problem(
    'config',
    `has ${config.profiles.size} profiles: choose one for etcd with profile: ${names}`,
  );
}

/** Why etcd could not use what is made by it. */
function unfit({ usages }: SigningProfile): string | undefined {
  const lacks = usagesNeeded.filter((usage) => !usages.includes(usage));
  if (lacks.length > 0) return `lacks ${lacks.map((usage) => `"${usage}"`).join(' and ')}: etcd needs both`;
  const ofCa = usages.find((usage) => usage === 'cert sign' || usage === 'crl sign');
  return ofCa === undefined ? undefined : `has "${ofCa}", which is for a CA`;
}

function problem(key: 'config' | 'profile', message: string): ProfileChoice {
  return { kind: 'problem', path: ['pki', key], message };
}
