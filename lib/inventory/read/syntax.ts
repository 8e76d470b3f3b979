/** Describes YAML syntax errors without using the parser's messages. */

import { CST, Lexer, type YAMLError } from 'yaml';

/**
 * Describes a syntax error and its fix. The parser's own message can contain pieces of the file, and so of a secret, so
 * it is only examined and never shown.
 */
export function describeSyntax({ code, message: parserMessage }: Pick<YAMLError, 'code' | 'message'>): {
  message: string;
  fix: string;
} {
  if (code === 'BAD_INDENT' && /^Flow (map|sequence) /.test(parserMessage))
    return { message: 'invalid YAML (unclosed bracket above this line)', fix: 'close it with ] or }' };
  const [message, fix] = SYNTAX[code] ?? [
    'invalid YAML',
    'check quotes, brackets, colons and indentation here',
  ];
  return { message, fix };
}

const SYNTAX: Partial<Record<YAMLError['code'], readonly [string, string]>> = {
  BAD_ALIAS: [
    'invalid YAML (alias without a preceding anchor)',
    'quote text that starts with *, or define the anchor',
  ],
  BAD_DQ_ESCAPE: [
    'invalid YAML (unknown escape in double quotes)',
    'use single quotes, or write \\\\ for a backslash',
  ],
  BAD_INDENT: ['invalid YAML (wrong indentation)', 'align the line with the others of its block'],
  BAD_SCALAR_START: [
    'invalid YAML (unquoted text cannot start with this character)',
    'put the text in quotes',
  ],
  BLOCK_AS_IMPLICIT_KEY: [
    'invalid YAML (a second `key:` on one line)',
    'move the key to a separate, aligned line, or quote the text',
  ],
  MISSING_CHAR: ['invalid YAML (missing character)', 'check for a missing colon, comma, quote or bracket'],
  MULTILINE_IMPLICIT_KEY: ['invalid YAML (key without a colon)', 'write `key: value`'],
  MULTIPLE_DOCS: ['contains a second YAML document', 'move it to a separate file'],
  TAB_AS_INDENT: ['invalid YAML (tab in the indentation)', 'indent with spaces'],
  TAG_RESOLVE_FAILED: ['invalid YAML (unknown tag)', 'quote text that starts with !'],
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

/** The position of the first token beyond `limit`, not counting white space. The lexer keeps nothing in memory. */
export function findExcessToken(text: string, limit: number): number | undefined {
  if (text.length <= limit) return undefined;
  let [offset, count] = [0, 0];
  for (const token of new Lexer().lex(text)) {
    // These are the lexer's markers, and not part of the text.
    if (token === CST.SCALAR || token === CST.DOCUMENT || token === CST.FLOW_END) continue;
    if (token.trim() !== '' && ++count > limit) return offset;
    offset += token.length;
  }
  return undefined;
}

/** Characters that resemble spaces but are not whitespace in YAML. They come from web pages and word processors. */
const UNICODE_SPACES = '\\u00a0\\u1680\\u2000-\\u200a\\u202f\\u205f\\u3000';
const UNICODE_SPACE = new RegExp(`[${UNICODE_SPACES}]`);
/** Matches such a character where an ordinary space would have ended a key, a value or a line. */
const MISSPACED = new RegExp(
  `^[${UNICODE_SPACES}]|[${UNICODE_SPACES}]$|:[${UNICODE_SPACES}]|[${UNICODE_SPACES}]#`,
);

export const NO_BREAK_SPACE = {
  message: 'contains a no-break space (often pasted from a web page)',
  fix: 'replace it with a normal space',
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
        message: 'invalid YAML (tab in the indentation)',
        fix: 'indent with spaces',
      });
    else if (/^\s*```/.test(line))
      causes.push({
        offset: start,
        message: 'invalid YAML (Markdown code fence)',
        fix: 'delete the lines that start with ```',
      });
    start += line.length + 1;
  }
  return causes;
}
