/** `coordinator token NODE`: prints a one-time join token on stdout. */
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import type { ReplacedMember, TokenRequest } from '../../operations/members/issue-token.js';
import { tokenChange } from '../../operations/members/issue-token.js';
import { resultOfChange, runChange } from '../../operations/runner/run-change.js';

export async function token(context: CommandContext, node: string, request: TokenRequest): Promise<View> {
  const outcome = await runChange(context, tokenChange(context, node, request));
  const { text, tokenId: _, ...issued } = resultOfChange(outcome);
  const { enrolledAt, replaced } = outcome.observed;
  return {
    document: { kind: 'JoinToken', node, token: text, ...issued },
    table: text,
    notes: [
      ...(enrolledAt === undefined
        ? []
        : [
            `note: ${node} is enrolled since ${enrolledAt}; this token replaces its identity when it is used`,
          ]),
      ...(replaced === undefined ? [] : replacementNotes(node, replaced)),
      `one use, for ${node} only, until ${issued.expiresAt}; earlier tokens of ${node} are void. It is a secret.`,
      `next: copy it to ${node} and there: etcd-agent enrol --token-file FILE${request.replace ? `; then here: ${coordinator()} bootstrap` : ''}`,
    ],
  };
}

function replacementNotes(node: string, { memberId, isListed, answers }: ReplacedMember): string[] {
  return [
    !isListed
      ? `note: ${node} has no entry in the member list any more: it only joins`
      : `note: ${node} takes the place of member ${memberId}, once that has been silent for a while`,
    ...(answers
      ? [`warning: etcd of ${node} still answers: while it does, its place is not free, and nothing happens`]
      : []),
  ];
}
