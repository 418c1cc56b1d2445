/** Refusals on the way to a host by ssh, and of the account there. */
import { runAgain, runAgainToResume } from '../again.js';

/** The same command, because --manual wants to be told where the package comes from, too. */
const orByHand = 'or without ssh: the same command with --manual';

/** `byHand`: how a person reaches the host, `ssh -F FILE HOST`. */
type ByHand = { readonly byHand: string };

export const sshRefusals = {
  sshMissing: () => ({ next: `install openssh-client (openssh-clients), ${orByHand}` }),
  sshTimedOut: ({ byHand }: ByHand) => ({ next: `${byHand} once and look, then ${runAgainToResume}` }),
  sshNotReached: ({ byHand }: ByHand) => ({
    next: `try by hand: ${byHand}; is sshd running there? Then ${runAgainToResume}`,
  }),
  hostKeyChanged: ({ host, byHand }: ByHand & { readonly host: string }) => ({
    cause: 'the host was installed anew, another host has its address, or something sits in between',
    next: `find out which; if it was installed anew: ssh-keygen -R ${host}, ${byHand} once by hand, then ${runAgainToResume}`,
  }),
  hostKeyUnknown: ({ byHand }: ByHand) => ({
    next: `${byHand} once by hand and compare the fingerprint it shows, then ${runAgainToResume}`,
  }),
  hostKeysUnchecked: () => ({
    cause: 'join tokens go over these connections',
    next: 'ssh to each host once by hand and compare its fingerprint, or put its key into known_hosts',
  }),
  notAnSshOption: () => ({ next: 'man ssh_config' }),
  loginRefused: ({ byHand }: ByHand) => ({
    next: `ssh-add (ssh-add -l shows what the agent has), --user NAME, or try by hand: ${byHand}; then ${runAgainToResume}`,
  }),
  hostUnnamed: ({ node }: { node: string }) => ({
    next: `--host ${node}=HOST, or a Host in the ssh configuration`,
  }),
  noScp: () => ({ next: `mend that, or without copying: --repo, ${orByHand}` }),
  uploadDirFull: ({ node }: { node: string }) => ({
    next: `make room in /var/tmp of ${node}, then ${runAgainToResume}`,
  }),
  noShell: () => ({
    cause: 'the account there has no POSIX shell, or may run one command only',
    next: `--user NAME with an account that has a shell, ${orByHand}`,
  }),
  noSudo: () => ({ next: `--user root, ${orByHand}` }),
  sudoForbidden: () => ({ next: `--user with an account that may, ${orByHand}` }),
  sudoWantsTerminal: ({ user }: { user: string }) => ({
    next: `in its sudoers: Defaults:${user} !requiretty, ${orByHand}`,
  }),
  sudoWantsPassword: ({ user }: { user: string }) => ({
    next: `let ${user} use sudo without a password while this runs (NOPASSWD), --user root, ${orByHand}`,
  }),
  failedThere: ({ node }: { node: string }) => ({ next: `mend what it names on ${node}, then ${runAgain}` }),
};
