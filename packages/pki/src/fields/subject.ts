/** Defines and validates certificate subjects in cfssl's format. */
import { type PkiProblem, throwIfProblems } from '../pki-error.js';

/** An entry in cfssl's `names` list. As in cfssl, an empty string is treated as unset. */
export interface SubjectName {
  readonly C?: string | undefined;
  readonly ST?: string | undefined;
  readonly L?: string | undefined;
  readonly O?: string | undefined;
  readonly OU?: string | undefined;
}

/** A certificate subject: cfssl's `CN` and `names`. Values may contain non-ASCII text. */
export interface Subject {
  readonly CN: string;
  readonly names: readonly SubjectName[];
}

/** The order in which cfssl writes name attributes; `CN` comes last. */
export const subjectNameFields = [
  'C',
  'ST',
  'L',
  'O',
  'OU',
] as const satisfies readonly (keyof SubjectName)[];

/** Maximum length of each subject field in characters (RFC 5280, appendix A.1). `C` must be exactly two letters. */
const charactersMax = { C: 2, ST: 128, L: 128, O: 64, OU: 64, CN: 64 } as const;

/**
 * Validates a subject. On failure, throws PkiError `badSubject` with a list of the invalid fields. `what` names the
 * certificate in the error message.
 */
export function checkSubject(subject: Subject, what: string, needsCN = true): void {
  throwIfProblems('badSubject', `invalid subject for ${what}`, subjectProblems(subject, needsCN));
}

/**
 * Returns a subject's validation errors. Each includes a field path such as `CN` or `names[0].ST`. If `needsCN` is
 * false, the CN may be empty as long as another attribute is set.
 */
export function subjectProblems(subject: Subject, needsCN = true): PkiProblem[] {
  const problems: PkiProblem[] = [];
  const check = (path: string, field: keyof typeof charactersMax, value: string) => {
    const message = subjectFieldProblem(field, value);
    if (message !== undefined) problems.push({ path, message });
  };
  const isNamed = subject.names.some((name) => subjectNameFields.some((field) => name[field]));
  if (subject.CN.trim() === '' && (needsCN || !isNamed))
    problems.push({ path: 'CN', message: 'is empty; a common name is required' });
  else check('CN', 'CN', subject.CN);
  for (const [index, name] of subject.names.entries()) {
    for (const field of subjectNameFields) check(`names[${index}].${field}`, field, name[field] ?? '');
  }
  return problems;
}

/**
 * Matches invisible characters: control characters, lone surrogates, line separators, and format characters such as
 * bidirectional overrides. Excludes the zero-width joiner and non-joiner, which Persian and Indic scripts need.
 */
const invisibleCharacters = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/u;

/** Validates one subject attribute and returns an error message if it is invalid. An empty value is treated as unset. */
export function subjectFieldProblem(field: keyof typeof charactersMax, value: string): string | undefined {
  if (value === '') return undefined;
  const bad = invisibleCharacters.exec(value)?.[0];
  if (bad !== undefined) {
    const code = bad.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0');
    return `contains the invisible character U+${code}; delete the value and retype it`;
  }
  if (field === 'C' && !/^[A-Za-z]{2}$/.test(value)) {
    return `is ${JSON.stringify(value.slice(0, 40))}; the country must be a two-letter ISO 3166 code, for example CN`;
  }
  const limit = charactersMax[field];
  const { length } = Array.from(value);
  return length > limit ? `is ${length} characters long; the limit is ${limit}` : undefined;
}
