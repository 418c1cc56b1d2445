/** Finds the commands that source files suggest, by expanding their string and template literals. */
import {
  type Argument,
  type Expression,
  type Function as FunctionNode,
  parseSync,
  Visitor,
} from 'oxc-parser';
import { commandLinePattern } from './named-commands.js';

export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

export interface SourceAdvice {
  readonly path: string;
  /** Suggested command lines. Values known only at run time appear as `VALUE`. */
  readonly commands: readonly string[];
  /** Options that are added to the running command with `rerunCommand`. */
  readonly rerunOptions: readonly string[];
  /** The values of `cause` properties. */
  readonly causes: readonly string[];
}

/** The possible values of each parameter of the function that is being expanded. */
type Bindings = ReadonlyMap<string, readonly string[]>;
/** Functions by name. A function is removed while it is being expanded, which stops recursion. */
type Functions = ReadonlyMap<string, FunctionNode>;

/** Stands for the command prefix, to distinguish it from the word "coordinator" in a sentence. */
const prefix = '\0';
const unknown = ['VALUE'];

export function adviceInSources(sources: readonly SourceFile[]): SourceAdvice[] {
  const programs = sources.map(({ path, text }) => ({ path, text, program: parseSync(path, text).program }));
  const functions = new Map<string, FunctionNode>();
  for (const { program } of programs)
    new Visitor({
      FunctionDeclaration(node) {
        if (node.id?.name.endsWith('Command')) functions.set(node.id.name, node);
      },
    }).visit(program);
  const valuesOf = (node: Argument) => expand(node, new Map(), functions);

  return programs.map(({ path, text, program }) => {
    const texts: string[] = [];
    const rerunOptions: string[] = [];
    const causes: string[] = [];
    new Visitor({
      Literal: (node) => void texts.push(...valuesOf(node)),
      TemplateLiteral: (node) => void texts.push(...valuesOf(node)),
      CallExpression(node) {
        texts.push(...valuesOf(node));
        if (!/^rerunCommand(WithFlag)?$/.test(nameOf(node.callee))) return;
        // The arguments may be spread from a list, so search their source text.
        rerunOptions.push(...(text.slice(node.start, node.end).match(/--[a-z-]+/g) ?? []));
      },
      Property(node) {
        if (node.key.type !== 'Identifier' || node.key.name !== 'cause') return;
        if (
          node.value.type === 'Literal' ||
          node.value.type === 'TemplateLiteral' ||
          node.value.type === 'ConditionalExpression'
        )
          causes.push(...valuesOf(node.value));
      },
    }).visit(program);
    return { path, commands: [...new Set(texts.flatMap(commandsIn))], rerunOptions, causes };
  });
}

function commandsIn(text: string): string[] {
  // Commands that must not get the user's --state option are written out.
  return text
    .replaceAll(/\bcoordinator(?= (--state|template)\b)/g, prefix)
    .split(prefix)
    .slice(1)
    .flatMap((rest) => {
      const [first] = `coordinator${rest}`.matchAll(commandLinePattern);
      return first?.index === 0 ? [first[0]] : [];
    });
}

/** Returns every text that the expression can produce. */
function expand(node: Argument, bindings: Bindings, functions: Functions): readonly string[] {
  const valuesOf = (inner: Argument) => expand(inner, bindings, functions);
  switch (node.type) {
    case 'Literal':
      return typeof node.value === 'string' ? [node.value] : unknown;
    case 'Identifier':
      return node.name === 'coordinatorExecutable' ? [prefix] : (bindings.get(node.name) ?? unknown);
    case 'ParenthesizedExpression':
      return valuesOf(node.expression);
    case 'ConditionalExpression':
      return [...new Set([...valuesOf(node.consequent), ...valuesOf(node.alternate)])];
    case 'TemplateLiteral':
      return node.quasis.reduce(
        (heads, { value }, at) => {
          const expression = node.expressions[at];
          const tails = expression === undefined ? [''] : valuesOf(expression);
          return heads.flatMap((head) => tails.map((tail) => `${head}${value.cooked}${tail}`));
        },
        [''],
      );
    case 'CallExpression':
      return expandCall(nameOf(node.callee), node.arguments.map(valuesOf), functions);
    default:
      return unknown;
  }
}

/** Follows a call to a function such as `restoreCommand`, whose body is a single `return` statement. */
function expandCall(
  name: string,
  values: readonly (readonly string[])[],
  functions: Functions,
): readonly string[] {
  if (name === 'coordinator') return [prefix];
  const callee = functions.get(name);
  const statement = callee?.body?.body[0];
  if (callee === undefined || statement?.type !== 'ReturnStatement' || statement.argument === null)
    return unknown;
  const bindings = new Map(
    callee.params.map((parameter, at) => [
      parameter.type === 'Identifier' ? parameter.name : '',
      values[at] ?? unknown,
    ]),
  );
  return expand(statement.argument, bindings, new Map([...functions].filter(([other]) => other !== name)));
}

function nameOf(callee: Expression): string {
  return callee.type === 'Identifier' ? callee.name : '';
}
