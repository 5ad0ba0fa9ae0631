// Made from the operations' output schemas by `make generate`: do not edit.

/** What each memory operation answers. A field is optional if it can be null or empty, since answers omit those. */
// prettier-ignore
export interface Answers {
  activity: {
    entries?: {
      kind: string;
      question?: {
        number: number;
        at: string;
        client: string;
        operation: string;
        question: string;
        inputs?: Record<string, any>;
        memories?: {
          id: string;
          content: string;
          status: string;
          now?: string;
          why?: string;
          heading?: string;
        }[];
        total: number;
        reply?: string;
        place?: number;
        size_bytes: number;
        late?: boolean;
      };
      change?: {
        transaction: number;
        at: string;
        client?: string;
        operation: string;
        reason?: string;
        effects?: string[];
        memories?: {
          id: string;
          content: string;
          status: string;
          now?: string;
          why?: string;
          heading?: string;
        }[];
        total: number;
        undone: boolean;
      };
    }[];
    next?: string;
    clients?: string[];
    recording: boolean;
    memql: string;
    sessions?: {
      number: number;
      client: string;
      project?: string;
      space?: string;
      first: string;
      last: string;
      title: string;
      questions: number;
      given: number;
      changed: number;
      size_bytes: number;
    }[];
  };
  add: {
    transaction?: number;
    ids?: string[];
    known: number;
    session: string;
    masked?: number;
    too_old?: number;
  };
  applyRetention: {
    deleted: number;
    remaining: number;
    put_off: number;
    put_off_until?: string;
  };
  approve: {
    transaction?: number;
    ids?: string[];
    masked?: number;
    note?: string;
    repeats?: number;
  };
  askAgain: {
    memories: {
      id: string;
      content: string;
      status: string;
      now?: string;
      why?: string;
      heading?: string;
    }[];
  };
  briefing: {
    text: string;
    ids?: string[];
  };
  browse: {
    memories?: {
      id: string;
      content: string;
      at?: string;
      status: string;
      source?: string;
      trust: number;
      client?: string;
      speaker?: string;
      role?: string;
      space?: string;
      pinned: boolean;
      locked: boolean;
      version: number;
      project?: string;
      hidden: boolean;
      held: boolean;
      heading?: string;
      stale?: string;
      is_cut: boolean;
      author?: string;
      first_speaker?: string;
    }[];
    total: number;
    counts?: Record<string, any>;
    memql: string;
    is_widened: boolean;
  };
  concepts: {
    memories: {
      id: string;
      content: string;
      type: string;
      at?: string;
      speaker?: string;
      role?: string;
      session?: string;
      space?: string;
      about?: string[];
      status: string;
      importance: number;
      confidence: number;
      source?: string;
      trust: number;
      subject?: string;
      predicate?: string;
      object?: string;
      valid_from?: string;
      valid_to?: string;
      version: number;
      project?: string;
      metadata?: Record<string, any>;
      refers_to?: string[];
      pinned: boolean;
      cues?: string;
      personal: boolean;
      repeats?: string;
      stale?: string;
      author?: string;
      first_speaker?: string;
      location?: {
        source_id: string;
        path?: string;
        heading?: string;
        lines?: number[];
        page?: number;
        message_id?: string;
      };
      model?: string;
    }[];
  };
  context: {
    text: string;
    ids?: string[];
    words: number;
    left_out: number;
    fit: number;
    missing: number;
  };
  decide: {
    transaction?: number;
    ids?: string[];
    masked?: number;
    note?: string;
    repeats?: number;
  };
  declare: {
    transaction?: number;
    names?: string[];
    restored?: string[];
  };
  distil: {
    model?: string;
  };
  distilling: {
    model?: string;
    busy: boolean;
    waiting: number;
    unfinished: number;
    set_aside: number;
    today: number;
    budget: number;
    requests: number;
    tokens_in: number;
    tokens_out: number;
    error?: string;
    runs?: {
      id: string;
      at: string;
      task: string;
      session?: string;
      space?: string;
      messages: number;
      stored: number;
      dropped: number;
      tokens_in: number;
      tokens_out: number;
      error?: string;
      undone: boolean;
    }[];
    other_machines?: string[];
    merges?: {
      id: string;
      content: string;
      project?: string;
    }[];
  };
  erase: {
    erasure?: number;
    total: number;
    memories?: {
      id: string;
      why: string;
      content?: string;
      space?: string;
    }[];
    others?: Record<string, any>;
    related?: {
      id: string;
      why: string;
      content?: string;
      space?: string;
    }[];
    notes?: string[];
    items?: {
      id: string;
      why: string;
      content?: string;
      space?: string;
    }[];
    spared: number;
    near_matches?: {
      id: string;
      why: string;
      content?: string;
      space?: string;
    }[];
    may_remain: boolean;
    digest?: string;
  };
  expire: {
    transaction?: number;
    ids?: string[];
    note?: string;
  };
  explore: {
    connections: {
      source: {
        kind: string;
        text: string;
        id?: string;
        status?: string;
        source?: string;
        trust?: number;
        author?: string;
      };
      relation: string;
      target: {
        kind: string;
        text: string;
        id?: string;
        status?: string;
        source?: string;
        trust?: number;
        author?: string;
      };
      distance: number;
    }[];
  };
  facts: {
    facts: {
      id: string;
      fact: string;
      subject: string;
      predicate?: string;
      object?: string;
      valid_from?: string;
      valid_to?: string;
      ended_by?: string;
      status: string;
      source?: string;
      trust?: number;
      project?: string;
      known_from?: string;
      stale?: string;
      author?: string;
    }[];
  };
  forget: {
    memories: {
      transaction?: number;
      id: string;
      status: string;
      restored?: string[];
      same?: {
        id: string;
        content: string;
        score: number;
        why: string;
        source?: string;
        trust?: number;
        stale?: string;
        author?: string;
      }[];
      note?: string;
      repeats?: number;
      withheld_with?: string[];
      unchanged?: boolean;
    }[];
  };
  get: {
    id: string;
    content: string;
    type: string;
    at?: string;
    speaker?: string;
    role?: string;
    session?: string;
    space?: string;
    about?: string[];
    status: string;
    importance: number;
    confidence: number;
    source?: string;
    trust: number;
    subject?: string;
    predicate?: string;
    object?: string;
    valid_from?: string;
    valid_to?: string;
    version: number;
    project?: string;
    metadata?: Record<string, any>;
    refers_to?: string[];
    pinned: boolean;
    cues?: string;
    personal: boolean;
    repeats?: string;
    stale?: string;
    author?: string;
    first_speaker?: string;
    location?: {
      source_id: string;
      path?: string;
      heading?: string;
      lines?: number[];
      page?: number;
      message_id?: string;
    };
    model?: string;
  };
  history: {
    revisions?: {
      change: string;
      transaction?: number;
      at?: string;
      client?: string;
      tool?: string;
      reason?: string;
      before?: Record<string, any>;
      after?: Record<string, any>;
    }[];
    total: number;
    memql: string;
  };
  hold: {
    transaction?: number;
    ids?: string[];
  };
  impact: {
    memories: {
      id: string;
      content: string;
      type: string;
      status: string;
      source?: string;
      trust: number;
      distance: number;
      via?: string;
    }[];
  };
  inspect: {
    memory: {
      id: string;
      content: string;
      at?: string;
      status: string;
      source?: string;
      trust: number;
      client?: string;
      speaker?: string;
      role?: string;
      space?: string;
      pinned: boolean;
      locked: boolean;
      version: number;
      project?: string;
      hidden: boolean;
      held: boolean;
      heading?: string;
      stale?: string;
      is_cut: boolean;
      author?: string;
      first_speaker?: string;
    };
    text: string;
    session?: string;
    title?: string;
    about?: string[];
    details?: Record<string, any>;
    conversation?: {
      id: string;
      content: string;
      at?: string;
      status: string;
      source?: string;
      trust: number;
      client?: string;
      speaker?: string;
      role?: string;
      space?: string;
      pinned: boolean;
      locked: boolean;
      version: number;
      project?: string;
      hidden: boolean;
      held: boolean;
      heading?: string;
      stale?: string;
      is_cut: boolean;
      author?: string;
      first_speaker?: string;
    }[];
    neighbours?: {
      memory: {
        id: string;
        content: string;
        at?: string;
        status: string;
        source?: string;
        trust: number;
        client?: string;
        speaker?: string;
        role?: string;
        space?: string;
        pinned: boolean;
        locked: boolean;
        version: number;
        project?: string;
        hidden: boolean;
        held: boolean;
        heading?: string;
        stale?: string;
        is_cut: boolean;
        author?: string;
        first_speaker?: string;
      };
      relation?: string;
      incoming: boolean;
    }[];
    memql: string;
    wordings?: {
      id: string;
      kind: string;
      text: string;
      at?: string;
    }[];
    location?: {
      source_id: string;
      path?: string;
      heading?: string;
      lines?: number[];
      page?: number;
      message_id?: string;
    };
  };
  joinNames: {
    transaction?: number;
    names?: string[];
  };
  keepAll: {
    transaction?: number;
    ids?: string[];
    masked?: number;
    note?: string;
    repeats?: number;
    kept: number;
  };
  learn: {
    transaction?: number;
    text: string;
    run?: string;
    prompts: number;
    waiting: number;
  };
  lifecycle: {
    strength: number;
    held: boolean;
    expires?: string;
    expired: boolean;
  };
  lock: {
    transaction?: number;
    ids?: string[];
  };
  markChecked: {
    transaction?: number;
    ids?: string[];
  };
  merge: {
    transaction?: number;
    id: string;
    merged?: string[];
    masked?: number;
    note?: string;
  };
  model: {
    model?: string;
  };
  move: {
    transaction?: number;
    project?: string;
    moved: number;
    note?: string;
  };
  pin: {
    transaction?: number;
    ids?: string[];
  };
  policy: {
    models: boolean;
    proposed: boolean;
    trust_below: number;
    sources?: string[];
    types?: string[];
    clients?: string[];
    spaces?: string[];
    allow_query: boolean;
    days: number;
  };
  projects: {
    projects: {
      name: string;
      memories: number;
      last?: string;
      origins?: string[];
    }[];
  };
  questions: {
    questions: {
      number: number;
      at: string;
      client: string;
      operation: string;
      question: string;
      inputs?: Record<string, any>;
      memories?: {
        id: string;
        content: string;
        status: string;
        now?: string;
        why?: string;
        heading?: string;
      }[];
      total: number;
      reply?: string;
      place?: number;
      size_bytes: number;
      late?: boolean;
    }[];
  };
  readSource: {
    memories: {
      id: string;
      content: string;
      status: string;
      at?: string;
      speaker?: string;
      session?: string;
      heading?: string;
      source?: string;
      author?: string;
      first_speaker?: string;
    }[];
  };
  recall: {
    memories: {
      id: string;
      content: string;
      score: number;
      fit: number;
      why: string;
      parts?: Record<string, any>;
      type: string;
      at?: string;
      speaker?: string;
      session?: string;
      status: string;
      source?: string;
      trust: number;
      passage?: number[];
      project?: string;
      match: number;
      metadata?: Record<string, any>;
      outdated_by?: string;
      refers_to?: string[];
      space?: string;
      database?: string;
      in_reply_to?: {
        id: string;
        content: string;
        passage?: number[];
      };
      reply?: {
        id: string;
        content: string;
        passage?: number[];
      };
      cues?: string;
      followed_by?: string;
      heading?: string;
      section?: {
        heading: string;
        items?: {
          id: string;
          content: string;
          number: number;
          heading?: string;
          trust?: number;
          outdated_by?: string;
          stale?: string;
          lines?: number[];
        }[];
        left_out: number;
      };
      valid_from?: string;
      follow_up?: {
        id: string;
        content: string;
        passage?: number[];
      };
      repeats?: string;
      successor?: {
        id: string;
        content: string;
        passage?: number[];
      };
      corrected?: string;
      stale?: string;
      times: number;
      days?: string[];
      ended_on?: string;
      later_deleted?: string;
      later_words?: {
        id: string;
        content: string;
        at?: string;
        trust: number;
        note?: string;
      }[];
      author?: string;
      first_speaker?: string;
      location?: {
        source_id: string;
        path?: string;
        heading?: string;
        lines?: number[];
        page?: number;
        message_id?: string;
      };
    }[];
  };
  recent: {
    memories: {
      id: string;
      content: string;
      type: string;
      at?: string;
      speaker?: string;
      role?: string;
      session?: string;
      space?: string;
      about?: string[];
      status: string;
      importance: number;
      confidence: number;
      source?: string;
      trust: number;
      subject?: string;
      predicate?: string;
      object?: string;
      valid_from?: string;
      valid_to?: string;
      version: number;
      project?: string;
      metadata?: Record<string, any>;
      refers_to?: string[];
      pinned: boolean;
      cues?: string;
      personal: boolean;
      repeats?: string;
      stale?: string;
      author?: string;
      first_speaker?: string;
      location?: {
        source_id: string;
        path?: string;
        heading?: string;
        lines?: number[];
        page?: number;
        message_id?: string;
      };
      model?: string;
    }[];
  };
  recipients: {
    clients: {
      client: string;
      times: number;
      first: string;
      last: string;
    }[];
  };
  recordQuestions: {
    transaction?: number;
    recording: boolean;
  };
  removeSource: {
    transaction?: number;
    name: string;
    removed: number;
    kept: number;
    shared: number;
    resting: number;
    ids?: string[];
  };
  renameProject: {
    transaction?: number;
    project?: string;
    moved: number;
    note?: string;
  };
  repeats: {
    count: number;
    note?: string;
  };
  retention: {
    rules: {
      days: number;
      importance_below?: number;
      types?: string[];
      space?: string;
    }[];
  };
  review: {
    cases?: {
      kind: string;
      memories?: {
        id: string;
        content: string;
        at?: string;
        status: string;
        source?: string;
        trust: number;
        client?: string;
        speaker?: string;
        role?: string;
        space?: string;
        pinned: boolean;
        locked: boolean;
        version: number;
        project?: string;
        hidden: boolean;
        held: boolean;
        heading?: string;
        stale?: string;
        is_cut: boolean;
        author?: string;
        first_speaker?: string;
      }[];
      why?: string;
    }[];
    total: number;
    newest?: string;
    memql: string;
    expired: number;
  };
  revive: {
    transaction?: number;
    ids?: string[];
  };
  setPolicy: {
    transaction?: number;
    withheld: number;
  };
  setRetention: {
    rules?: {
      days: number;
      importance_below?: number;
      types?: string[];
      space?: string;
    }[];
    due: number;
    examples?: {
      id: string;
      at: string;
      content?: string;
      space?: string;
    }[];
    spared?: Record<string, any>;
    warnings?: string[];
    newly_due: number;
    put_off: number;
    put_off_until?: string;
    history: string;
    history_loss?: string;
  };
  share: {
    memories: {
      transaction?: number;
      id: string;
      status: string;
      ended?: string[];
      similar?: {
        id: string;
        content: string;
        score: number;
        why: string;
        source?: string;
        trust?: number;
        stale?: string;
        author?: string;
      }[];
      masked?: number;
      note?: string;
      repeats?: number;
      holds?: string;
    }[];
  };
  similar: {
    memories: {
      id: string;
      content: string;
      score: number;
      why: string;
      source?: string;
      trust?: number;
      stale?: string;
      author?: string;
    }[];
  };
  sources: {
    sources: {
      id: string;
      name: string;
      path?: string;
      space?: string;
      options?: Record<string, any>;
      at?: string;
      memories: number;
      removed: number;
      others: number;
      title: string;
    }[];
  };
  split: {
    transaction?: number;
    ids?: string[];
  };
  splitName: {
    transaction?: number;
    names?: string[];
  };
  stale: {
    memories: {
      id: string;
      content: string;
      at?: string;
      source?: string;
      trust: number;
      because?: {
        id: string;
        content: string;
        problem: string;
        ended_by?: string;
        source?: string;
        trust: number;
      }[];
      space?: string;
    }[];
  };
  statistics: {
    memories: number;
    types?: Record<string, any>;
    statuses?: Record<string, any>;
    sessions: number;
    entities: number;
    concepts: number;
    spaces?: string[];
    oldest?: string;
    newest?: string;
    total?: {
      name?: string;
      learned: number;
      used: number;
      never_recalled: number;
      corrected: number;
      contradicted: number;
      replaced: number;
      retracted: number;
      terminal_only: number;
      sent: number;
      pending: number;
      hidden: number;
    };
    groups?: {
      name?: string;
      learned: number;
      used: number;
      never_recalled: number;
      corrected: number;
      contradicted: number;
      replaced: number;
      retracted: number;
      terminal_only: number;
      sent: number;
      pending: number;
      hidden: number;
    }[];
    recorded_since?: string;
  };
  store: {
    transaction?: number;
    id: string;
    status: string;
    ended?: string[];
    similar?: {
      id: string;
      content: string;
      score: number;
      why: string;
      source?: string;
      trust?: number;
      stale?: string;
      author?: string;
    }[];
    masked?: number;
    note?: string;
    repeats?: number;
    holds?: string;
  };
  storeAll: {
    memories: {
      transaction?: number;
      id: string;
      status: string;
      ended?: string[];
      similar?: {
        id: string;
        content: string;
        score: number;
        why: string;
        source?: string;
        trust?: number;
        stale?: string;
        author?: string;
      }[];
      masked?: number;
      note?: string;
      repeats?: number;
      holds?: string;
    }[];
  };
  summarise: {
    transaction?: number;
    id: string;
    status: string;
    content: string;
    sources?: string[];
  };
  timeline: {
    conversations?: {
      day: string;
      skip: number;
      session?: string;
      title?: string;
      at: string;
      total: number;
      memories?: {
        id: string;
        content: string;
        status: string;
        now?: string;
        why?: string;
        heading?: string;
      }[];
      key_sentence?: string;
      is_undoable: boolean;
    }[];
    weeks?: Record<string, any>;
    memql: string;
    periods?: Record<string, any>;
  };
  topic: {
    memories?: {
      id: string;
      content: string;
      at?: string;
      status: string;
      source?: string;
      trust: number;
      client?: string;
      speaker?: string;
      role?: string;
      space?: string;
      pinned: boolean;
      locked: boolean;
      version: number;
      project?: string;
      hidden: boolean;
      held: boolean;
      heading?: string;
      stale?: string;
      is_cut: boolean;
      author?: string;
      first_speaker?: string;
    }[];
    total: number;
    facts: number;
    tagged: number;
    tags?: Record<string, any>;
    said: number;
    first?: string;
    last?: string;
    periods?: number[];
  };
  topics: {
    centre?: {
      name: string;
      kind: string;
      memories: number;
      shared: number;
    };
    topics?: {
      name: string;
      kind: string;
      memories: number;
      shared: number;
    }[];
    total: number;
    memql: string;
    links?: {
      first: number;
      second: number;
      shared: number;
    }[];
  };
  undo: {
    transaction?: number;
    undone: number;
    ids?: string[];
    note?: string;
  };
  undoRun: {
    transaction?: number;
    retracted?: string[];
    restored?: string[];
    kept?: string[];
    cues: number;
  };
  undoSession: {
    transaction?: number;
    retracted?: string[];
    restored?: string[];
    kept?: string[];
    note?: string;
  };
  undoSince: {
    transaction?: number;
    undone?: number[];
    ids?: string[];
    note?: string;
  };
  undoSpan: {
    transaction?: number;
    undone?: number[];
    ids?: string[];
    note?: string;
  };
  update: {
    transaction?: number;
    id: string;
    status: string;
    version: number;
    ended?: string[];
    note?: string;
    masked?: number;
    repeats?: number;
  };
  why: {
    memories: {
      id: string;
      content: string;
      type: string;
      status: string;
      source?: string;
      trust: number;
      distance: number;
      via?: string;
      at?: string;
      client?: string;
      problem?: string;
      ended_by?: string;
      stale: boolean;
      episodes?: {
        text: string;
        raw: boolean;
        at?: string;
        speaker?: string;
        source?: string;
      }[];
      steps?: {
        task?: string;
        thought?: string;
        tool?: string;
        arguments?: string;
        result?: string;
        ok?: boolean;
      }[];
      said?: string;
      now?: string;
      deleted_sources?: number;
      author?: string;
      speaker?: string;
      session?: string;
      location?: {
        source_id: string;
        path?: string;
        heading?: string;
        lines?: number[];
        page?: number;
        message_id?: string;
      };
    }[];
  };
}
