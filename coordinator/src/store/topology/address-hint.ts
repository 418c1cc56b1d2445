/** Explains an invalid node address that was copied from a URL, an ssh command or the output of `ip address`. */

const extraParts = [
  ['the scheme', /^\w+:\/\//, ''],
  ['the user', /(?<=^|\/\/)[^@/]+@/, ' (for ssh, use apply --user)'],
  [
    'the port',
    /(?<=^(?:\w+:\/\/)?(?:[^:]+|\[.+\])):\d+(?=\/?$)/,
    ' (to change it, set clientPort in the topology)',
  ],
  ['the prefix length', /\/\d+$/, ''],
] as const;

/** Returns the end of the error message: the parts to remove, or examples of a valid address. */
export function addressHint(text: string): string {
  const found = extraParts.flatMap(([name, pattern, alternative]) => {
    const part = pattern.exec(text)?.[0];
    return part === undefined ? [] : [`${name} ${JSON.stringify(part)}${alternative}`];
  });
  return found.length === 0 ? ', such as 10.0.0.1 or etcd0.example.org' : `: remove ${found.join(' and ')}`;
}
