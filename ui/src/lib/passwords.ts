// Recognises statements with a password, which must reach neither the address nor the browser's storage.

const COMMENT = /\/\*[^]*?\*\/|\/\/.*/g;

/** These err on the safe side, because a statement that is misspelt or half typed holds a real password too. */
const SIGNS = [
  /\bSET\s+(\w+\s+)?PASSWORD\b/i,
  /\b(CREATE|REPLACE|ALTER|CURRENT)\s+USER\s[^;]*['"$]/i,
  /\b(PASSWORD|IDENTIFIED\s+BY)\s+['"$]/i,
  /password['"`]?\s*[:=]\s*['"$]/i, // a property or a parameter
  /:\/\/[^\s/@:]*:[^\s/@]+@/, // a URL
];

/** The parameters that such statements have used. The console keeps its parameters when the statement is replaced. */
const secretNames = new Set<string>();

const hasSign = (text: string) =>
  [text, text.replace(COMMENT, ' ')].some((one) => SIGNS.some((sign) => sign.test(one)));

/** Return whether a query may hold a password, in its text or its parameters. */
export function holdsPassword({ text = '', parameters = '' }: { text?: string; parameters?: string }): boolean {
  const given = Array.from(parameters.matchAll(/([\p{L}\p{N}_]+)['"`]?\s*:/gu), ([, name]) => name);
  if (!hasSign(text)) return hasSign(parameters) || given.some((name) => secretNames.has(name));
  const rest = text.slice(Math.max(0, text.search(/password/i))).replaceAll('`', '');
  for (const [, name] of rest.matchAll(/\$([\p{L}\p{N}_]+)/gu)) if (given.includes(name)) secretNames.add(name);
  return true;
}
