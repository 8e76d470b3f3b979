/** Describes YAML syntax errors without using the parser's messages. */
import type { YAMLError } from 'yaml';

/**
 * Describes a syntax error and its fix. The parser's own message can contain pieces of the file, and so of a secret, so
 * it is only examined and never shown.
 */
export function describeSyntax({ code, message: parserMessage }: Pick<YAMLError, 'code' | 'message'>): {
  message: string;
  fix: string;
} {
  if (code === 'BAD_INDENT' && /^Flow (map|sequence) /.test(parserMessage))
    return { message: 'is not YAML: a bracket above is still open', fix: 'close it with ] or }' };
  const [message, fix] = SYNTAX[code] ?? [
    'is not YAML',
    'check quotes, brackets, colons and indentation here',
  ];
  return { message, fix };
}

const SYNTAX: Partial<Record<YAMLError['code'], readonly [string, string]>> = {
  BAD_ALIAS: [
    'is not YAML: this alias has no anchor before it',
    'quote text that begins with * or define the anchor',
  ],
  BAD_DQ_ESCAPE: [
    'is not YAML: unknown escape in double quotes',
    'use single quotes, or write \\\\ for a backslash',
  ],
  BAD_INDENT: ['is not YAML: wrong indentation', 'align it with the lines that it belongs to'],
  BAD_SCALAR_START: ['is not YAML: text can not begin with this character', 'put the text in quotes'],
  BLOCK_AS_IMPLICIT_KEY: [
    'is not YAML: a second `key:` on one line',
    'put it on a line of its own, aligned with the others, or quote the text',
  ],
  MISSING_CHAR: [
    'is not YAML: a character is missing here',
    'check for a missing colon, comma, quote or bracket',
  ],
  MULTILINE_IMPLICIT_KEY: ['is not YAML: a key without a colon', 'write `key: value`'],
  MULTIPLE_DOCS: ['holds a second YAML document', 'put it into a file of its own'],
  TAB_AS_INDENT: ['is not YAML: a tab in the indentation', 'indent with spaces'],
  TAG_RESOLVE_FAILED: ['is not YAML: a tag that is not understood', 'quote text that begins with !'],
};

/**
 * The position where brackets or indentation nest so deeply that the recursive parser would run out of stack, or
 * undefined.
 */
export function findExcessiveNesting(text: string): number | undefined {
  let depth = 0;
  for (let i = 0; i < text.length; i++) {
    const c = text[i];
    if (c === '[' || c === '{') depth++;
    else if ((c === ']' || c === '}') && depth > 0) depth--;
    // Brackets inside text count, too, so the limit is generous; dashes nest on one line (`- - - -`).
    if (depth > 500) return i;
  }
  const dashes = /^[ \t]*(?:[-?:][ \t]+){64}/m.exec(text);
  return dashes?.index;
}

/** Characters that resemble spaces but are not whitespace in YAML. They come from web pages and word processors. */
const UNICODE_SPACES = '\\u00a0\\u1680\\u2000-\\u200a\\u202f\\u205f\\u3000';
const UNICODE_SPACE = new RegExp(`[${UNICODE_SPACES}]`);
/** Matches such a character where an ordinary space would have ended a key, a value or a line. */
const MISSPACED = new RegExp(
  `^[${UNICODE_SPACES}]|[${UNICODE_SPACES}]$|:[${UNICODE_SPACES}]|[${UNICODE_SPACES}]#`,
);

export const NO_BREAK_SPACE = {
  message: 'has a no-break space where YAML wants an ordinary one (it often comes with text from a web page)',
  fix: 'delete it and type a space',
};

/** Whether unquoted text has such a character where an ordinary space would have had a meaning. */
export function isMisspaced(plain: string): boolean {
  return MISSPACED.test(plain);
}

/** Finds invisible or accidentally pasted characters in invalid YAML, with their position, name and fix. */
export function invisibleCharacterProblems(text: string): { offset: number; message: string; fix: string }[] {
  const causes = [];
  let start = 0;
  for (const line of text.split('\n')) {
    const space = line.replace(/(^|\s)#.*/, '').search(UNICODE_SPACE);
    const tab = /^ *\t/.exec(line)?.[0].length;
    if (space !== -1) causes.push({ offset: start + space, ...NO_BREAK_SPACE });
    else if (tab !== undefined && line.trim() !== '')
      causes.push({
        offset: start + tab - 1,
        message: 'is not YAML: a tab in the indentation',
        fix: 'indent with spaces',
      });
    else if (/^\s*```/.test(line))
      causes.push({
        offset: start,
        message: 'is not YAML: a line of Markdown (```)',
        fix: 'delete the lines that begin with ```',
      });
    start += line.length + 1;
  }
  return causes;
}
