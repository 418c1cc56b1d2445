/** Finds the code blocks of a Markdown page, whether they are fenced or indented, and inside a list or not. */

export interface CodeBlock {
  /** The fence's language. An indented block counts as `sh`. */
  readonly language: string;
  readonly lines: readonly string[];
  /** The anchors of the headings that the block is under, outermost first. */
  readonly sections: readonly string[];
  /** The index of the first line of content, and its indentation. */
  readonly start: number;
  readonly indent: number;
}

/** Derives the anchor as GitHub does. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

export function findCodeBlocks(page: string): CodeBlock[] {
  const lines = page.split('\n');
  const blocks: CodeBlock[] = [];
  let sections: string[] = [];
  let listIndent = 0;
  const add = (language: string, start: number, end: number, indent: number) =>
    blocks.push({
      language,
      lines: lines.slice(start, end).map((line) => line.slice(indent)),
      sections,
      start,
      indent,
    });
  const nextIndex = (from: number, isEnd: (line: string) => boolean) => {
    const found = lines.findIndex((line, at) => at >= from && isEnd(line));
    return found === -1 ? lines.length : found;
  };
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    const indent = line.search(/\S/);
    if (indent === -1) continue;
    const fence = /^ *```(\w*)/.exec(line);
    const heading = /^(#+) (.+)/.exec(line);
    if (fence !== null) {
      const end = nextIndex(at + 1, (each) => each.trim() === '```');
      add(fence[1] ?? '', at + 1, end, indent);
      at = end;
    } else if (heading !== null) {
      sections = [...sections.slice(0, (heading[1] ?? '').length - 1), anchorOf(heading[2] ?? '')];
      listIndent = 0;
    } else if (indent >= listIndent + 4 && lines[at - 1]?.trim() === '') {
      const end = nextIndex(at, (each) => each.search(/\S/) < listIndent + 4);
      add('sh', at, end, listIndent + 4);
      at = end - 1;
    } else {
      const marker = /^ *(\d+\.|-) /.exec(line);
      listIndent = marker === null ? Math.min(listIndent, indent) : marker[0].length;
    }
  }
  return blocks;
}
