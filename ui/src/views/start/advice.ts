// The web UI's words for the advice of an import. The steps are those of `exchange/advice.py`.

export interface Advice {
  step: keyof typeof WORDS;
  values: string[];
}

export const DATE_ORDERS: Record<string, string> = {
  'day-first': 'Day first',
  'month-first': 'Month first',
  'year-first': 'Year first',
};

const WORDS = {
  choose_dates: (orders: string[]) => `Choose ${orders.map((order) => `“${DATE_ORDERS[order]}”`).join(' or ')}.`,
  name_encoding: () => 'If it is text, fill in “Encoding”.',
  name_yourself: () => 'If one is you, fill in “Your name in chats” and import the file again.',
  name_space: () => 'For a chatbot, import all users together or fill in “Space”.',
  keep_secrets: () => 'If they are none, import the file again with “Keep what looks like a secret”.',
  include_erased: () => 'To import them too, tick “Include what was erased”.',
  include_branches: () => 'To import them too, tick “Include replaced prompts and answers”.',
  decide_on_deleted: () => 'To end them, open that source and choose “Import again”.',
  import_as_new: () => 'Import it as a new file. To replace the other source, remove that.',
  choose_project: ([source]: string[]) =>
    source
      ? 'To offer them in one, choose “Import again” on this source’s page, and fill in “Project”.'
      : 'To offer them in one, fill in “Project”.',
  replace_source: () => 'If this file replaces the earlier one, remove that.',
  keep_deleted: () => 'To keep them in use, import a file that has them.',
};

export const inWords = ({ step, values }: Advice): string => WORDS[step](values);
