/** `coordinator token NODE`: prints a one-time join token on stdout. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import type { ReplacedMember } from '../../../operations/change/members/issue-token.js';
import { joinTokenChange } from '../../../operations/change/members/issue-token.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import type { CliOptions } from '../../definitions/index.js';

export async function tokenHandler(
  context: CommandContext,
  { node, ...request }: CliOptions<'token'>,
): Promise<CommandView> {
  const outcome = await runChange(context, joinTokenChange(context, node, request));
  const { text, tokenId: _, ...issued } = resultOfChange(outcome);
  const { enrolledAt, replaced } = outcome.observed;
  return {
    document: { kind: 'JoinToken', node, token: text, ...issued },
    table: text,
    notes: [
      ...(enrolledAt === undefined
        ? []
        : [`note: ${node} was enrolled at ${enrolledAt}; using this token replaces its identity`]),
      ...(replaced === undefined ? [] : replacementNotes(node, replaced)),
      `Keep this token secret. It can be used once, by ${node} only, until ${issued.expiresAt}. Earlier tokens for ${node} are now invalid.`,
      nextStep(
        `copy the token to ${node} and run: etcd-agent enrol --token-file FILE${request.replace ? `; then on this machine: ${coordinator()} bootstrap` : ''}`,
      ),
    ],
  };
}

function replacementNotes(node: string, { memberId, isListed, answers }: ReplacedMember): string[] {
  return [
    !isListed
      ? `note: ${node} is no longer in the member list and will join as a new member`
      : `note: ${node} will replace member ${memberId} once that member has been unreachable for a while`,
    ...(answers
      ? [
          warning(
            'existing',
            `etcd on ${node} is still responding; the member will not be replaced until it stops`,
          ),
        ]
      : []),
  ];
}
