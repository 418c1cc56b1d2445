/** The topology's `etcd.options`. Whatever the spelling, the result is keyed by environment variable, as in etcd.conf. */
import {
  cipherSuitesOption,
  envVariableOf,
  optionPattern,
  reservedOptionReason,
  reservedVariables,
} from '@etcd-agent/etcd';
import * as z from 'zod';

const namePattern = new RegExp(`${optionPattern.source}|^(?:--)?[a-z][a-z0-9-]{1,80}$`);
const valuePattern = /^[ -~]*$/;
const valueCharsMax = 1_000;

const text = z
  .string()
  .max(valueCharsMax)
  .regex(valuePattern, 'contains characters that are not allowed in etcd.conf');
const value = z.union([text, z.number(), z.boolean(), z.array(text).min(1)], {
  error: 'must be a string, a number, a boolean or a list of strings',
});

export const etcdOptionsSchema = z
  .record(z.string(), value)
  .transform((written, context) => {
    const options: Record<string, string> = {};
    const spellings = new Map<string, string>();
    for (const [name, each] of Object.entries(written)) {
      const variable = envVariableOf(name);
      const joined = Array.isArray(each) ? each.join(',') : String(each);
      const message = whyInvalid(name, joined, spellings.get(variable));
      if (message !== undefined) context.issues.push({ code: 'custom', path: [name], input: each, message });
      spellings.set(variable, name);
      // etcd does not trim the names in this list.
      options[variable] = variable === cipherSuitesOption ? joined.trim().replace(/ *, *| +/g, ',') : joined;
    }
    return options;
  })
  .meta({
    propertyNames: { type: 'string', pattern: namePattern.source, not: { pattern: reservedPattern() } },
  });

function whyInvalid(name: string, value: string, earlierSpelling: string | undefined): string | undefined {
  if (!namePattern.test(name))
    return 'is not an etcd option name, such as max-txn-ops, --max-txn-ops or ETCD_MAX_TXN_OPS';
  if (earlierSpelling !== undefined) return `is the same option as ${earlierSpelling}: remove one of them`;
  if (value.length > valueCharsMax) return `is longer than ${valueCharsMax} characters`;
  return reservedOptionReason(envVariableOf(name), value);
}

/** Returns a pattern that matches every spelling of the reserved options. */
function reservedPattern(): string {
  const names = reservedVariables.join('|').replaceAll('*', '.*');
  return `^(?:ETCD_(?:${names})|(?:--)?(?:${names.toLowerCase().replaceAll('_', '-')}))$`;
}
