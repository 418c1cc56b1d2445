/**
 * Separates the commands in a line of advice from the prose around them, so that a copied command can be pasted as it is.
 * Advice with a command that is not recognized here is shown as prose.
 */

export interface AdvicePart {
  readonly kind: 'prose' | 'command' | 'comment';
  readonly text: string;
}

const programs =
  'coordinator etcd-agent etcdctl systemctl journalctl cat chattr chown df dmesg echo eval findmnt ip ls lsattr mv ps ss tail';
const program = `(?:${programs.replaceAll(' ', '|')}|/\\S*/coordinator|'/[^']*/coordinator'|ETCDCTL_USER=\\w+)(?= )`;
/** Quoted text can come from the cluster, such as a key prefix, so it never ends a command or starts another. */
const argument = `'[^']*'|"[^"]*"|\\\\.|;(?= ${program})|,(?! )|(?! +# )[^'"\\\\,;\\n]`;
const command = new RegExp(`(^|\\n|: |then (?:run )?)(${program}(?:${argument})*)(?: +# (.*))?`);

export function adviceParts(text: string): AdvicePart[] {
  const match = command.exec(text);
  if (match === null) return prose(text);
  const [whole, before = '', words = '', comment] = match;
  const rest = text.slice(match.index + whole.length);
  // An unclosed quote or an invisible character would make the pasted command differ from the one on the page.
  if (/^['"\\]/.test(rest) || /[\p{Cc}\p{Cf}]/u.test(words)) return prose(text);
  return [
    ...prose(text.slice(0, match.index) + before),
    { kind: 'command', text: words },
    ...(comment === undefined ? [] : [{ kind: 'comment', text: comment } as const]),
    ...adviceParts(rest.replace(/^[,;] /, '')),
  ];
}

function prose(text: string): AdvicePart[] {
  return text.trim() === '' ? [] : [{ kind: 'prose', text: text.trim() }];
}
