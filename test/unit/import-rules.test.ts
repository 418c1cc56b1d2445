import { readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join, relative, resolve } from 'node:path';
import { parseSync } from 'oxc-parser';
import { expect, it } from 'vitest';

// Checks every source file against "Import rules" in docs/dev/architecture.md. The last test plants violations, to show
// that the rules can fail.

const root = resolve(import.meta.dirname, '../..');

interface Source {
  /** Relative to the repository root, with forward slashes. */
  readonly path: string;
  readonly imports: readonly { readonly from: string; readonly typeOnly: boolean }[];
  readonly text: string;
}

interface ImportRule {
  readonly name: string;
  /** Selects the files that the rule applies to. */
  readonly of: (path: string) => boolean;
  /** Returns the offending import or text, or undefined if the file complies. */
  readonly violation: (source: Source) => string | undefined;
}

const isTest = (path: string) =>
  /\.test\.ts$|\/testdata\/|\/testing\/|\/real-etcd\/|^test\/|^bench\//.test(path);
const inFolder = (folder: string) => (path: string) => path.startsWith(`${folder}/`) && !isTest(path);
const imports = (source: Source, matches: (from: string) => boolean) =>
  source.imports.filter(({ from }) => matches(from)).map(({ from }) => from)[0];
const mentions =
  (pattern: RegExp) =>
  ({ text }: Source) =>
    pattern.exec(withoutComments(text))?.[0];

/** Package names, and paths from the repository root. */
const forPlans = [
  /\/plan\//,
  /^@etcd-agent\/(protocol|etcd|pki|offsite\/formats)$/,
  /\/base\/(advice\/(adoption\/)?[a-z-]+|failure)\.js$/,
  /\/state-digest\.js$/,
  /\/store\/topology\/(?!read\.js)/,
];

/** Top to bottom. */
const layers = ['cli', 'operations', 'cluster', 'store', 'base'];
const layerOf = (path: string) => layers.findIndex((layer) => path.startsWith(`coordinator/src/${layer}/`));

/** The names of values that hold display text or a command's name. */
const textName = '(?:message|reason|why|what|cause|hint|title|headline|summary|note|action|command)';
const textMatch = new RegExp(
  [
    String.raw`\b${textName}[?!]?\.(?:startsWith|endsWith|includes|match|search)\(`,
    String.raw`\.(?:test|exec)\((?:[\w.?!]+\.)?${textName}\)`,
    String.raw`(?<!typeof )\b${textName} [!=]== ['\x60][^'\x60]* `,
    String.raw`(?<!typeof )\b(?:action|command) [!=]== '(?!(?:rotate|finish|abort|created|updated|edited|unchanged)')`,
    "\\bcase '[^']* ",
  ].join('|'),
);

/** A line may match text if it contains one of these fragments. */
const allowedMatches = [
  // What happens to a Kubernetes object, not a command.
  "verdict.action === 'restore'",
  "verdict.action === 'keep'",
  // Text that etcd, systemd, OpenSSL, Node.js, zod or yaml wrote.
  ...['authentication failed', 'authentication is not enabled', 'etcdserver: ', 'staleToken.test', 'argv'],
  ...['CERT_', '/alert/', 'getaddrinfo', 'at position', 'tlsErrorPattern.test'],
  ...['issue.message', 'MISSING_CHAR', 'Sequence item'],
  // Wire and stored formats whose writer shares the definition.
  ...['replaceCoordinatorOption', 'refused a request from', "step = '', detail = ''"],
  // Formatting, which affects only the text itself.
  ...['command.startsWith(start)', "startsWith('waiting')", 'what.includes(path)'],
  // Node.js's error code, which agents of every release pass on.
  "why.includes('ECONNREFUSED')",
];

const rules: readonly ImportRule[] = [
  {
    name: "no decision matches our own display text or a command's name",
    of: (path) => !isTest(path),
    violation: ({ text }) =>
      withoutComments(text)
        .split('\n')
        .find((line) => textMatch.test(line) && !allowedMatches.some((allowed) => line.includes(allowed)))
        ?.trim(),
  },
  {
    name: 'the coordinator discards no failed query to an agent; see optional-query.ts',
    of: (path) => path.startsWith('coordinator/src/') && !isTest(path),
    violation: ({ text }) =>
      /\bcall\('[\w.]+', [^;\n]*\)\s*\.catch\(\(\) =>|\{ responded(: \w+)? \} = await queryAgents/.exec(
        text,
      )?.[0],
  },
  {
    name: 'every folder of the coordinator is in a layer',
    of: (path) => /^coordinator\/src\/.*\//.test(path) && !isTest(path),
    violation: ({ path }) => (layerOf(path) === -1 ? 'no layer' : undefined),
  },
  {
    name: 'a layer of the coordinator imports no layer above it',
    of: (path) => layerOf(path) !== -1 && !isTest(path),
    violation: (source) =>
      imports(source, (from) => {
        const target = layerOf(join(source.path, '..', from));
        return target !== -1 && target < layerOf(source.path);
      }),
  },
  {
    name: 'only the cli layer uses the standard streams, the working directory and signals',
    of: (path) => layerOf(path) > 0 && !isTest(path),
    violation: mentions(
      /\bprocess\.(std(in|out|err)|cwd|exit|on|once)\b|\bconsole\.|node:(process|readline)|platform\/exit/,
    ),
  },
  {
    name: 'only snapshot save defaults to the working directory, which may be a Git checkout',
    of: (path) => layerOf(path) === 0 && !isTest(path) && !path.endsWith('/snapshot-save.ts'),
    violation: mentions(/\bprocess\.cwd\b/),
  },
  {
    name: 'a program exits through exit.ts, because process.exit can deadlock',
    of: (path) => /^(agent|coordinator|packages)\//.test(path) && !isTest(path) && !path.endsWith('/exit.ts'),
    violation: mentions(/\bprocess\.exit\(/),
  },
  {
    name: 'commands print through the control character filter, except for the raw value of `data get`',
    of: (path) => layerOf(path) === 0 && !isTest(path) && !/\/(streams|run-command)\.ts$/.test(path),
    violation: mentions(/\bprocess\.std(out|err)\.write\((?!value\))|\bconsole\./),
  },
  {
    name: 'a command file takes no lock and writes neither the state nor the audit log',
    of: inFolder('coordinator/src/cli/commands'),
    violation: (source) =>
      imports(source, (from) => /\/store\/audit\/(audit|operation)\.js$/.test(from)) ??
      mentions(
        /\.(lock|whileLocked|writeJson)\(|\bStateDir\.create|\bstate\.(write|append|remove|move|makeDirectory)\(/,
      )(source) ??
      mentions(
        /\b((save|store)[A-Z]\w*|publish\w*|(update|tryUpdate)SnapshotIndex|(create|delete)JoinToken)\(/,
      )(source),
  },
  {
    name: 'a command definition imports no implementation, so that help stays fast',
    of: inFolder('coordinator/src/cli/definitions'),
    violation: (source) => imports(source, (from) => !/^(\.\/|commander$)|\/(base|plan)\//.test(from)),
  },
  {
    name: 'only the operation runner reports that nothing was changed',
    of: (path) => layerOf(path) !== -1 && !isTest(path) && !path.includes('/operations/runner/'),
    violation: mentions(/nothing (was|has been) changed/i),
  },
  {
    name: 'a library imports no program',
    of: (path) => inFolder('packages')(path) && !path.startsWith('packages/page/'),
    violation: (source) => imports(source, (from) => /^@etcd-agent\/(agent|coordinator)/.test(from)),
  },
  ...['protocol', 'pki', 'etcd', 'offsite/src/formats'].map((name) => ({
    name: `packages/${name} does no host I/O`,
    of: inFolder(`packages/${name}`),
    violation: (source: Source) =>
      imports(source, (from) =>
        /^node:(fs|net|tls|child_process|http|https|os|process)|^@etcd-agent\/(platform|offsite$)/.test(from),
      ),
  })),
  {
    name: 'the page imports its own files, Preact and the types of the coordinator',
    of: inFolder('packages/page'),
    violation: (source) =>
      source.imports.find(
        ({ from, typeOnly }) =>
          !/^(\.|preact(\/|$))/.test(from) && !(typeOnly && from === '@etcd-agent/coordinator'),
      )?.from,
  },
  {
    name: 'nothing imports the page',
    of: () => true,
    violation: (source) => imports(source, (from) => from === '@etcd-agent/page'),
  },
  onlyIn('preact', 'packages/page/'),
  {
    name: 'agent does not import coordinator',
    of: inFolder('agent'),
    violation: (source) => imports(source, (from) => from.startsWith('@etcd-agent/coordinator')),
  },
  {
    name: 'coordinator imports agent only in the playground and the offline commands',
    of: (path) =>
      inFolder('coordinator')(path) && !/^coordinator\/src\/cli\/(playground|offline)\//.test(path),
    violation: (source) => imports(source, (from) => from.startsWith('@etcd-agent/agent')),
  },
  {
    name: 'no file imports the internals of another package',
    of: () => true,
    violation: (source) =>
      imports(source, (from) =>
        /^@etcd-agent\/(?!offsite\/formats$|protocol\/(shell-quote|durations)$|platform\/exit$|etcd\/env-file$)[^/]+\//.test(
          from,
        ),
      ) ??
      imports(
        source,
        (from) => from.startsWith('.') && packageOf(join(source.path, '..', from)) !== packageOf(source.path),
      ),
  },
  {
    name: 'a plan imports other plans, packages, types, topology values, advice and Failure',
    of: (path) => /\/plan\//.test(path) && !isTest(path),
    violation: (source) =>
      source.imports.find(({ from, typeOnly }) => {
        const target = from.startsWith('.') ? join(source.path, '..', from) : from;
        return from.startsWith('node:') || (!typeOnly && !forPlans.some((allowed) => allowed.test(target)));
      })?.from,
  },
  {
    name: 'a plan is synchronous and uses no clock, randomness or process state',
    of: (path) => /\/plan\//.test(path) && !isTest(path),
    violation: ({ text }) =>
      /\b(Date|Math\.random|process|setTimeout|async|await|Promise|console)\b/.exec(
        withoutComments(text),
      )?.[0],
  },
  {
    name: 'the log archive uses time, files and the bucket only through its host',
    of: (path) =>
      /^agent\/src\/backup\/history\/(archive\/(?!(worker|log-bucket)\.ts)|(archiver|base-snapshots|timeline)\.ts)/.test(
        path,
      ) && !isTest(path),
    violation: (source) =>
      imports(source, (from) =>
        /^node:(?!path$)|^@etcd-agent\/offsite$|\/(worker|(open|log)-bucket)\.js$/.test(from),
      ) ??
      mentions(/\b(Date\.now|new Date\(\)|performance|hrtime|Math\.random|set(Timeout|Interval|Immediate))/)(
        source,
      ) ??
      platformValues(source).find(
        (name) =>
          !['collectGarbage', 'FileError', 'ignoreErrors', 'linuxFiles', 'systemClock'].includes(name),
      ) ??
      // The real files and clock may be the default value of a parameter, for callers outside the archive.
      mentions(
        /(?<!import \{[^}]*|: (Files|Clock) = )\b(linuxFiles|systemClock)\b|= (linuxFiles|systemClock);/,
      )(source),
  },
  onlyIn('node-forge', 'packages/pki/'),
  onlyIn('etcd3', 'packages/etcd/'),
  onlyIn('aws4fetch', 'packages/offsite/src/s3/'),
  onlyIn('age-encryption', 'packages/offsite/src/age/'),
  {
    name: 'the age library is loaded on demand only',
    of: inFolder('packages/offsite'),
    violation: mentions(/from 'age-encryption'/),
  },
  onlyIn('ws', 'packages/platform/'),
  onlyIn('pino', 'packages/platform/'),
  onlyIn('systeminformation', 'packages/platform/'),
  {
    name: 'the label of a next step is written in one file',
    of: (path) => inFolder('coordinator/src')(path) && !path.endsWith('/next-step.ts'),
    violation: mentions(/(?:['"`]|\\n#?|`.*;) *next: /),
  },
  {
    name: 'every warning states its reason; see warning.ts',
    of: (path) => inFolder('coordinator/src')(path) && !path.endsWith('/advice/warning.ts'),
    violation: mentions(/(?:['"`]|\\n) *warning: |\bas Warning\b/i),
  },
  {
    name: 'only withUnmet reports an unmet purpose, because it also sets the exit code',
    of: (path) => inFolder('coordinator/src')(path) && !path.endsWith('/base/view.ts'),
    violation: mentions(/\bwarning\(\s*'unmet'/),
  },
  {
    name: 'systemctl is called in one file',
    of: (path) => !isTest(path) && !path.endsWith('systemctl.ts'),
    violation: ({ text }) => /'systemctl'/.exec(withoutComments(text))?.[0],
  },
];

/** The names that a file imports from the platform package, other than types. */
function platformValues({ text }: Source): string[] {
  const names = /import \{([^}]*)\} from '@etcd-agent\/platform'/.exec(text)?.[1] ?? '';
  return names
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '' && !name.startsWith('type '));
}

function onlyIn(library: string, folder: string): ImportRule {
  return {
    name: `${library} is used in ${folder} only`,
    of: (path) => !path.startsWith(folder) && !isTest(path),
    violation: (source) => imports(source, (from) => from === library || from.startsWith(`${library}/`)),
  };
}

it('no source file violates an import rule', async () => {
  const sources = await sourcesOnce();
  expect(sources.length).toBeGreaterThan(80);
  expect(sources.map(({ path }) => path)).toContain('packages/page/src/main.tsx');
  expect(violations(sources)).toEqual([]);
});

it('product files have no import cycles, including type-only imports', async () => {
  const product = (await sourcesOnce()).filter(({ path }) => !isTest(path));
  expect(cycles(fileGraph(product))).toEqual([]);
  const planted = [
    sourceOf('agent/src/a.ts', `import type { B } from './plan/b.js';`),
    sourceOf('agent/src/plan/b.ts', `export { c } from '../c.js';`),
    sourceOf('agent/src/c.ts', `import { a } from './a.js';`),
    sourceOf('agent/src/d.ts', `import { a } from './a.js';`),
  ];
  expect(cycles(fileGraph(planted))).toEqual([
    'agent/src/a.ts > agent/src/plan/b.ts > agent/src/c.ts > agent/src/a.ts',
  ]);
});

it('sibling folders have no import cycles', async () => {
  const product = (await sourcesOnce()).filter(({ path }) => !isTest(path));
  expect(cycles(folderGraph(product))).toEqual([]);
  const planted = [
    sourceOf('agent/src/a/one.ts', `import type { B } from '../b/plan/one.js';`),
    sourceOf('agent/src/b/two.ts', `import { a } from '../a/two.js';`),
  ];
  expect(cycles(folderGraph(planted))).toEqual(['agent/src/a > agent/src/b > agent/src/a']);
});

it('packages have no import cycles', async () => {
  const product = (await sourcesOnce()).filter(({ path }) => !isTest(path));
  expect(cycles(packageGraph(product))).toEqual([]);
  const planted = [
    sourceOf('packages/pki/src/a.ts', `import type { B } from '@etcd-agent/etcd/env-file';`),
    sourceOf('packages/etcd/src/b.ts', `import { a } from '@etcd-agent/pki';`),
  ];
  expect(cycles(packageGraph(planted))).toEqual(['pki > etcd > pki']);
});

it.each(rules.map(({ name }) => name))('the import rule applies to at least one file: %s', async (name) => {
  const rule = rules.find((each) => each.name === name)!;
  expect((await sourcesOnce()).filter(({ path }) => rule.of(path)).length).toBeGreaterThan(0);
});

it('the import check detects deliberate violations, and allows type-only imports in planning code', () => {
  const planted: [path: string, text: string][] = [
    ['packages/protocol/src/x.ts', `import { a } from '@etcd-agent/platform';`],
    ['packages/platform/src/x.ts', `import { a } from '@etcd-agent/agent';`],
    ['packages/protocol/src/x.ts', `import { a } from 'node:fs';`],
    ['packages/etcd/src/x.ts', `import { a } from 'node:net';`],
    ['agent/src/x.ts', `import { a } from '@etcd-agent/coordinator';`],
    ['coordinator/src/x.ts', `import { a } from '@etcd-agent/agent';`],
    ['agent/src/x.ts', `import { a } from '@etcd-agent/pki/dist/issue.js';`],
    ['agent/src/x.ts', `import { a } from '../../packages/pki/src/issue.js';`],
    ['agent/src/plan/x.ts', `import { a } from '../execute.js';`],
    ['agent/src/plan/x.ts', `import { a } from 'node:path';`],
    ['agent/src/plan/x.ts', 'export const a = Date.now();'],
    ['coordinator/src/bootstrap/plan/x.ts', 'export async function a() {}'],
    ['packages/offsite/src/age/x.ts', `import { a } from 'age-encryption';`],
    ['packages/offsite/src/formats/x.ts', `import { a } from 'node:http';`],
    ['packages/page/src/x.tsx', `import { a } from '@etcd-agent/coordinator';\nexport const b = <p />;`],
    ['packages/page/src/x.ts', `import { a } from 'node:fs';`],
    ['coordinator/src/x.ts', `import { a } from '@etcd-agent/page';`],
    ['coordinator/src/x.ts', `import { a } from 'preact/hooks';`],
    ['agent/src/x.ts', `import forge from 'node-forge';`],
    ['agent/src/x.ts', `const etcd3 = await import('etcd3');`],
    ['agent/src/x.ts', `// \u{1f512} é\nconst etcd3 = await import('etcd3');`],
    ['agent/src/plan/x.ts', `export { a } from '../execute.js';`],
    ['agent/src/plan/x.ts', `import { type A } from '../execute.js';`],
    ['agent/src/x.ts', `run('systemctl');`],
    ['agent/src/backup/history/timeline.ts', `import { rm } from 'node:fs/promises';`],
    ['agent/src/backup/history/base-snapshots.ts', 'await linuxFiles.remove(path);'],
    ['agent/src/backup/history/archive/x.ts', 'const atMs = performance.now();'],
    ['agent/src/backup/history/archive/x.ts', `import { syncDirectory } from '@etcd-agent/platform';`],
    ['agent/src/backup/history/archive/x.ts', `import { Bucket } from '@etcd-agent/offsite';`],
    ['coordinator/src/extras/x.ts', ''],
    ['coordinator/src/x.ts', "const notes = ['next: retry'];"],
    ['coordinator/src/x.ts', 'const note = `it failed; next: retry`;'],
    ['coordinator/src/x.ts', "terminal.show('warning: this deletes your backups');"],
    ['coordinator/src/x.ts', 'const warnings = [text as Warning];'],
    ['coordinator/src/x.ts', "notes.push(warning('unmet', 'etcd2 was skipped'));"],
    ['coordinator/src/x.ts', `if (error.message.includes('is locked')) retry();`],
    ['coordinator/src/x.ts', `notes.filter((note) => note.startsWith('warning:'));`],
    ['coordinator/src/x.ts', 'if (/^(restart|defrag)/.test(change.action)) announce();'],
    ['coordinator/src/x.ts', `if (record.action === 'restore') resume();`],
    ['agent/src/x.ts', `if (wait.reason !== 'no quorum') act();`],
    ['packages/page/src/x.ts', `switch (entry.title) {\n  case 'Stopped etcd':\n}`],
    ['coordinator/src/operations/data/keys/x.ts', 'process.stderr.write(text);'],
    ['coordinator/src/cli/commands/x.ts', 'state.whileLocked(purpose, run);'],
    ['coordinator/src/cli/commands/x.ts', 'saveClusterRecord(state, record);'],
    ['coordinator/src/cli/commands/x.ts', `import { audit } from '../../store/audit/audit.js';`],
    ['coordinator/src/cli/definitions/x.ts', `import { a } from '../commands/a.js';`],
    ['coordinator/src/cli/output/x.ts', `const note = 'nothing was changed';`],
    ['coordinator/src/store/state/x.ts', `import type { A } from '../../cluster/core/a.js';`],
  ];
  for (const [path, text] of planted)
    expect(violations([sourceOf(path, text)]), `${path}: ${text}`).not.toEqual([]);
  expect(
    violations([sourceOf('agent/src/plan/x.ts', `// Date é\nimport type { A } from '../observe.js';`)]),
  ).toEqual([]);
  expect(violations([sourceOf('agent/src/plan/x.ts', `export type { A } from '../observe.js';`)])).toEqual(
    [],
  );
});

function violations(sources: readonly Source[]): string[] {
  return rules.flatMap((rule) =>
    sources.flatMap((source) => {
      if (!rule.of(source.path)) return [];
      const violation = rule.violation(source);
      return violation === undefined ? [] : [`${rule.name}: ${source.path} has ${violation}`];
    }),
  );
}

type Graph = ReadonlyMap<string, readonly string[]>;

function packageGraph(sources: readonly Source[]): Graph {
  const graph = new Map<string, string[]>();
  for (const source of sources)
    for (const { from } of source.imports)
      if (from.startsWith('@etcd-agent/'))
        graph.getOrInsert(basename(packageOf(source.path)), []).push(from.split('/')[1]!);
  return graph;
}

/** Imports between sibling folders, at every depth. A folder includes its subfolders. */
function folderGraph(sources: readonly Source[]): Graph {
  const graph = new Map<string, string[]>();
  for (const [path, targets] of fileGraph(sources))
    for (const target of targets) {
      const from = path.split('/').slice(0, -1);
      const to = target.split('/').slice(0, -1);
      const fork = from.findIndex((name, at) => name !== to[at]);
      if (fork === -1 || fork === to.length) continue;
      const folder = from.slice(0, fork + 1).join('/');
      graph.set(folder, [...(graph.get(folder) ?? []), to.slice(0, fork + 1).join('/')]);
    }
  return graph;
}

function fileGraph(sources: readonly Source[]): Graph {
  return new Map(
    sources.map(({ path, imports: all }) => [
      path.replace(/\.tsx$/, '.ts'),
      all
        .filter(({ from }) => from.startsWith('.'))
        .map(({ from }) => join(path, '..', from).replace(/\.js$/, '.ts')),
    ]),
  );
}

/** The cycles that a depth-first search finds. */
function cycles(imported: Graph): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const visit = (path: string, stack: readonly string[]): void => {
    const at = stack.indexOf(path);
    if (at !== -1) found.push([...stack.slice(at), path].join(' > '));
    if (at !== -1 || done.has(path)) return;
    for (const next of imported.get(path) ?? []) visit(next, [...stack, path]);
    done.add(path);
  };
  for (const path of imported.keys()) visit(path, []);
  return found;
}

let cached: Promise<Source[]> | undefined;

function sourcesOnce(): Promise<Source[]> {
  cached ??= readSources();
  return cached;
}

async function readSources(): Promise<Source[]> {
  const folders = [
    'agent/src',
    'coordinator/src',
    'test',
    ...(await readdir(join(root, 'packages'))).map((name) => `packages/${name}/src`),
  ];
  const files = await Promise.all(
    folders.map(async (folder) =>
      (await readdir(join(root, folder), { recursive: true, withFileTypes: true }))
        .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name) && !entry.name.endsWith('.d.ts'))
        .map((entry) => relative(root, join(entry.parentPath, entry.name)))
        .filter((path) => !/(^|\/)(dist|node_modules)\//.test(path)),
    ),
  );
  return files.flat().map((path) => sourceOf(path, readFileSync(join(root, path), 'utf8')));
}

function sourceOf(path: string, text: string): Source {
  const { module, errors } = parseSync(path, text);
  if (errors.length > 0) throw new Error(`${path} cannot be read: ${errors[0]!.message}`);
  // `import { type A }` still loads the module.
  const isTypes = (start: number) => /^(import|export) type\b/.test(text.slice(start));
  const imported = module.staticImports.map(({ moduleRequest, start }) => ({
    from: moduleRequest.value,
    typeOnly: isTypes(start),
  }));
  const exported = module.staticExports.flatMap(({ entries, start }) =>
    entries.flatMap(({ moduleRequest }) =>
      moduleRequest === null ? [] : [{ from: moduleRequest.value, typeOnly: isTypes(start) }],
    ),
  );
  const loaded = module.dynamicImports.flatMap(({ moduleRequest: { start, end } }) => {
    const from = /^(['"])(.*)\1$/.exec(text.slice(start, end))?.[2];
    // A computed specifier is reported as its source text, so no plan may use one.
    return [{ from: from ?? text.slice(start, end), typeOnly: false }];
  });
  return { path, imports: [...imported, ...exported, ...loaded], text };
}

/** `agent`, `packages/pki`, … */
function packageOf(path: string): string {
  const [first, second] = path.split('/');
  return first === 'packages' ? `packages/${second}` : first!;
}

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/(^|\s)\/\/.*$/gm, '');
}
