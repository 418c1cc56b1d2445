// The one kind of error the setup shows to a person, and the boundary that prints it. What is not a Failure is a
// defect of these scripts and is printed with its stack.

/**
 * Something that could not be set up. `what` is one sentence; `where` a path or command; `cause` the likely reason;
 * `next` the command or action that gets further; `tail` the last lines a child process printed; `log` all of them.
 */
export class Failure extends Error {
  /** @param {{ what: string, where?: string, cause?: string, next?: string, tail?: string, log?: string }} facts */
  constructor(facts) {
    super(facts.what);
    this.name = 'Failure';
    this.facts = facts;
  }
}

/**
 * Runs a script's main function: its number becomes the exit code, its Failure a short explanation and exit code 1.
 * @param {() => Promise<number | undefined>} main
 */
export async function runScript(main) {
  try {
    process.exitCode = (await main()) ?? 0;
  } catch (error) {
    const failure = String(error?.code).startsWith('ERR_PARSE_ARGS_')
      ? new Failure({ what: error.message, next: 'see the options in docs/dev/testing.md' })
      : error;
    process.stderr.write(failure instanceof Failure ? explain(failure) : `${failure?.stack ?? failure}\n`);
    process.exitCode = 1;
  }
}

function explain({ facts }) {
  const lines = [``, `error: ${facts.what}`];
  if (facts.tail) lines.push(...facts.tail.split('\n').map((line) => `  | ${line}`));
  if (facts.where) lines.push(`  where:  ${facts.where}`);
  if (facts.cause) lines.push(`  likely: ${facts.cause}`);
  if (facts.next) lines.push(`  next:   ${facts.next}`);
  if (facts.log) lines.push(`  log:    ${facts.log}`);
  return `${lines.join('\n')}\n`;
}

const causes = [
  [
    /ENOSPC|No space left on device/i,
    'the disk is full',
    'free some disk space, then run the same command again',
  ],
  [
    /ENOTFOUND|EAI_AGAIN|Temporary failure resolving|Could not resolve|no such host/i,
    'a host name cannot be resolved; the network is down or requires a proxy',
    'check the network (https_proxy, npm config get registry, apt sources, go env GOPROXY), then run the same command again',
  ],
  [
    /ECONNREFUSED|ETIMEDOUT|ECONNRESET|ENETUNREACH|Could not connect|Connection (?:timed out|failed|refused)|i\/o timeout/i,
    'the registry or mirror is unreachable',
    'check the network (https_proxy, npm config get registry, apt sources, go env GOPROXY), then run the same command again',
  ],
  [
    /UNABLE_TO_(?:VERIFY|GET_ISSUER)|SELF_SIGNED|CERT_HAS_EXPIRED|certificate verification failed|x509: certificate/i,
    'the TLS certificate of the registry or mirror is not trusted; a proxy may be intercepting TLS',
    'set NODE_EXTRA_CA_CERTS to the CA certificate file of that proxy, then run the same command again',
  ],
  [
    /ERR_PNPM_OUTDATED_LOCKFILE/,
    'pnpm-lock.yaml does not match a package.json file',
    'update and commit the lockfile: node .cache/pnpm/node_modules/pnpm/bin/pnpm.mjs install',
  ],
  [
    /E404|404 +Not Found/,
    'the registry or mirror does not provide the package',
    'check npm config get registry and the apt sources',
  ],
  [
    /EACCES|EPERM|Permission denied/i,
    'files in this checkout belong to another user, possibly after a run as root',
    'take ownership of the files (sudo chown -R "$(id -u):$(id -g)" .), then run the same command again',
  ],
];

/** The likely cause of a child's failure and what to do, read from what it printed; empty when nothing is recognised. */
export function likelyCause(output) {
  const found = causes.find(([pattern]) => pattern.test(output));
  return found ? { cause: found[1], next: found[2] } : {};
}
