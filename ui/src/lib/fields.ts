// The front matter of notes. It is split into fields for display, and its values stay as they were written.

export type Field = [name: string, value: string];

const FENCED = /^---\r?\n((?:.*\r?\n){1,100}?)---(?:\r?\n|$)/;
const FIELD = /^([\p{L}_][\p{L}\p{M}\p{N}_.-]{0,39}(?: [\p{L}\p{M}\p{N}]{1,20}){0,2})::?(?:\s(.*))?$/u;
const ITEM = /^\s*- /;

/** Return the fields of a text, or none if one of its lines belongs to no field. */
function fieldsOf(text: string): Field[] {
  const fields: Field[] = [];
  for (const line of text.trimEnd().split(/\r?\n/)) {
    const [match, last] = [FIELD.exec(line), fields.at(-1)];
    if (match) fields.push([match[1], match[2]?.trim() ?? '']);
    else if (last && ITEM.test(line)) last[1] += (last[1] && ', ') + line.replace(ITEM, '');
    // A value may go on in further lines, and an excerpt may end within a name.
    else if (last && /^[\s#]|^$|^\S*…$/.test(line)) last[1] += (last[1] && '\n') + line;
    else return [];
  }
  return fields;
}

/** Split a text into the fields of its front matter and the rest. */
export function splitFrontMatter(text: string): [Field[], string] {
  const [front = '', lines = ''] = FENCED.exec(text) ?? [];
  const fields = fieldsOf(lines);
  return [fields, fields.length ? text.slice(front.length) : text];
}

/** An import stores front matter without its fences. Put them back if a passage has only fields. */
export function withFences(passage: string): string {
  const fenced = `---\n${passage}\n---`;
  const [fields] = splitFrontMatter(fenced);
  const isSentence = fields.length === 1 && /^\p{Lu}/u.test(passage); // "Remember: buy milk"
  return fields.length && !isSentence ? fenced : passage;
}
