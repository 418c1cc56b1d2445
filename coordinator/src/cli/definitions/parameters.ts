/** Typed wrappers for Commander's options and arguments, whose values are otherwise untyped. */
import { Argument, type Command, Option } from 'commander';

/** One value that a handler receives. */
export interface CliParameter<Value> {
  /** The options and arguments to register with Commander. */
  readonly declares: readonly (Option | Argument)[];
  read(parsedValue: Command): Value;
}

/** An option with a value. The modifiers are those of Commander's `Option`; they modify the option in place. */
class ValueOption<Value> implements CliParameter<Value> {
  readonly declares: readonly Option[];

  constructor(private readonly option: Option) {
    this.declares = [option];
  }

  read(parsedOption: Command): Value {
    return parsedOption.getOptionValue(this.option.attributeName());
  }

  default(value: NonNullable<Value>): ValueOption<NonNullable<Value>> {
    return new ValueOption(this.option.default(value));
  }

  required(): ValueOption<NonNullable<Value>> {
    return new ValueOption(this.option.makeOptionMandatory());
  }

  /** `aliases` are further spellings, which the help omits and the handler never receives. */
  choices<const Choice extends string>(
    choices: readonly Choice[],
    aliases: Readonly<Record<string, NoInfer<Choice>>> = {},
  ): ValueOption<Choice | undefined> {
    const { parseArg } = this.option.choices(choices);
    const resolve = (value: string): string => new Map(Object.entries(aliases)).get(value) ?? value;
    return new ValueOption(this.option.argParser((value, previous) => parseArg?.(resolve(value), previous)));
  }

  env(name: string): ValueOption<Value> {
    return new ValueOption(this.option.env(name));
  }
}

export type { ValueOption };

export function stringOption(flags: string, help: string): ValueOption<string | undefined> {
  return new ValueOption(new Option(flags, help));
}

/** `parse` rejects a value by throwing InvalidArgumentError. */
export function parsedOption<Value>(
  flags: string,
  help: string,
  parse: (stringOption: string) => Value,
): ValueOption<Value | undefined> {
  return new ValueOption(new Option(flags, help).argParser(parse));
}

/** An option that can be repeated. If `flags` ends in `...>`, each occurrence takes several values. */
export function listOption(
  flags: string,
  help: string,
  { conflicts = [] }: FlagRules = {},
): CliParameter<readonly string[]> {
  const append = (value: string, before: readonly string[]) => [...before, value];
  return new ValueOption<readonly string[]>(
    new Option(flags, help).argParser(append).default([]).conflicts(conflicts),
  );
}

/**
 * An option without a value: true if it was given, including for a `--no-` option. `conflicts` lists Commander's names
 * of other options, such as `dryRun` for `--dry-run` and `restart` for `--no-restart`.
 */
export function flagOption(
  flags: string,
  help: string,
  { conflicts = [] }: FlagRules = {},
): CliParameter<boolean> {
  const option = new Option(flags, help).conflicts(conflicts);
  return {
    declares: [option],
    read: (parsedOption) => parsedOption.getOptionValue(option.attributeName()) === !option.negate,
  };
}

interface FlagRules {
  readonly conflicts?: string[];
}

/** Several one-word flags, with their help texts. The value lists the given ones in command-line order. */
export function flagSet<Name extends string>(help: Record<Name, string>): CliParameter<readonly Name[]> {
  return {
    declares: Object.entries<string>(help).map(([name, each]) => new Option(`--${name}`, each)),
    read: (parsedOption) => Object.keys(parsedOption.opts()).filter((name): name is Name => name in help),
  };
}

/** Several spellings of one list option. */
export function mergeListOptions(
  ...lists: readonly CliParameter<readonly string[]>[]
): CliParameter<readonly string[]> {
  return {
    declares: lists.flatMap(({ declares }) => declares),
    read: (parsedOption) => lists.flatMap((each) => each.read(parsedOption)),
  };
}

/** Omits an option from the help. */
export function hiddenOption<Value>(parameter: CliParameter<Value>): CliParameter<Value> {
  for (const option of declaredOptions(parameter)) option.hideHelp();
  return parameter;
}

/** Makes an option a usage error unless the option `--${name}` is also given. */
export function requiresFlag<Value>(name: string, parameter: CliParameter<Value>): CliParameter<Value> {
  for (const option of declaredOptions(parameter))
    option.description = `with --${name}: ${option.description}`;
  return {
    declares: parameter.declares,
    read(parsedOption) {
      const [given] = givenOptions(parameter, parsedOption);
      const source = parsedOption.getOptionValueSource(new Option(`--${name}`).attributeName());
      if (given !== undefined && source !== 'cli')
        parsedOption.error(`error: option '${given.flags}' requires --${name}`);
      return parameter.read(parsedOption);
    },
  };
}

/** Makes an option a usage error together with `--no-${name}`, for any of the names. */
export function excludedByFlags<Value>(
  names: readonly string[],
  parameter: CliParameter<Value>,
): CliParameter<Value> {
  return {
    declares: parameter.declares,
    read(parsedOption) {
      const value = parameter.read(parsedOption);
      const [given] = givenOptions(parameter, parsedOption);
      const name = names.find((each) => parsedOption.getOptionValue(each) === false);
      if (given !== undefined && name !== undefined && value !== false)
        parsedOption.error(`error: option '${given.flags}' cannot be used with option '--no-${name}'`);
      return value;
    },
  };
}

/** Declares nothing. The value lists those of the options that are on the command line, such as `--recovery-file`. */
export function givenOptionNames(
  ...parameters: readonly CliParameter<unknown>[]
): CliParameter<readonly string[]> {
  return {
    declares: [],
    read: (parsedOption) =>
      parameters.flatMap((each) => givenOptions(each, parsedOption)).map((each) => `--${each.name()}`),
  };
}

export function positionalArgument(syntax: `[${string}...]`): CliParameter<readonly string[]>;
export function positionalArgument(syntax: `[${string}]`, help?: string): CliParameter<string | undefined>;
export function positionalArgument(syntax: `<${string}>`): CliParameter<string>;
export function positionalArgument(syntax: string, help?: string): CliParameter<unknown> {
  return positional(new Argument(syntax, help));
}

export function parsedArgument<Value>(
  syntax: `<${string}>`,
  help: string,
  parse: (stringOption: string) => Value,
): CliParameter<Value> {
  return positional(new Argument(syntax, help).argParser(parse));
}

export function choiceArguments<const Choice extends string>(
  syntax: `[${string}...]`,
  help: string,
  choices: readonly Choice[],
): CliParameter<readonly Choice[]> {
  return positional(new Argument(syntax, help).choices(choices));
}

function positional<Value>(declared: Argument): CliParameter<Value> {
  return {
    declares: [declared],
    read: (parsedOption) => parsedOption.processedArgs[parsedOption.registeredArguments.indexOf(declared)],
  };
}

export function declaredOptions({ declares }: CliParameter<unknown>): Option[] {
  return declares.filter((each) => each instanceof Option);
}

function givenOptions(parameter: CliParameter<unknown>, parsedOption: Command): Option[] {
  return declaredOptions(parameter).filter(
    (option) => parsedOption.getOptionValueSource(option.attributeName()) === 'cli',
  );
}
