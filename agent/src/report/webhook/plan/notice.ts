/** A notice is something that the agent reports. `buildWebhookMessage` formats it as the JSON document that is posted. */

export interface WebhookNotice {
  /** Identifies the subject. A problem's key depends neither on the reporting agent nor on the time. */
  readonly key: string;
  readonly status: 'firing' | 'resolved' | 'info';
  /** Not named `type`, which Mattermost reads as the type of the post. */
  readonly event: string;
  readonly node: string | null;
  readonly summary: string;
  readonly detail: string;
  readonly next: string;
  readonly wallMs: number;
}

export interface WebhookSender {
  readonly cluster: string;
  readonly reporter: string;
}

const labels = { firing: 'ACTION NEEDED', resolved: 'RESOLVED', info: 'INFO' } as const;

/** `time` is the notice's `wallMs` in ISO 8601 format. */
export function buildWebhookMessage(
  { wallMs: _, ...notice }: WebhookNotice,
  { cluster, reporter }: WebhookSender,
  time: string,
) {
  const { status, summary, detail, next } = notice;
  const text = [
    `[${labels[status]}] etcd cluster ${cluster}: ${summary} (reported by ${reporter})`,
    ...(detail === '' ? [] : [literal(detail)]),
    `Next: ${literal(next)}`,
  ].join('\n');
  return { apiVersion: 'etcd-agent/v1', kind: 'Notification', text, cluster, reporter, ...notice, time };
}
export type WebhookMessage = ReturnType<typeof buildWebhookMessage>;

export function webhookTestNotice({ cluster, reporter }: WebhookSender, wallMs: number): WebhookNotice {
  return {
    key: `${cluster}/test/${reporter}/${wallMs}`,
    status: 'info',
    event: 'test',
    node: reporter,
    summary: 'this is a test message',
    detail: '',
    next: 'coordinator status',
    wallMs,
  };
}

/**
 * Formats text as a code span. A detail can quote etcd's log or a key, which must not become a link or a mention. Slack
 * interprets angle brackets even in a code span.
 */
function literal(text: string): string {
  const plain = text.replace(/[\p{Cc}\s]+/gu, ' ').replaceAll('`', "'");
  return `\`${plain.replaceAll('<', '‹').replaceAll('>', '›')}\``;
}
