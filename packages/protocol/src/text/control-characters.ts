/** The filter for everything that the agent and the coordinator print. Clients of etcd choose some of that text. */

/**
 * Escapes the characters that can control a terminal, other than newlines and tabs. JSON and YAML keep their meaning,
 * because their serializers leave such characters only in double-quoted strings.
 */
export function escapeControlCharacters(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(/(?![\n\t])\p{Cc}/gu, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
