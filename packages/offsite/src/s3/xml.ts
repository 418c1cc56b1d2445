/** Extracts elements from S3's flat XML responses in linear time. It never expands a DTD or a custom entity. */
const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Returns the raw content of each `<name>` element. */
export function xmlElements(xml: string, name: string): string[] {
  const open = `<${name}>`;
  const close = `</${name}>`;
  const found: string[] = [];
  for (let start = xml.indexOf(open); start !== -1;) {
    const end = xml.indexOf(close, start);
    if (end === -1) break;
    found.push(xml.slice(start + open.length, end));
    start = xml.indexOf(open, end);
  }
  return found;
}

/** Returns the decoded text of the first `<name>` element. */
export function xmlElementText(xml: string, name: string): string | undefined {
  return xmlElements(xml, name)[0]?.replace(
    /&(amp|lt|gt|quot|apos|#\d{1,6}|#x[0-9a-fA-F]{1,5});/g,
    (_, entity: string) => entities[entity] ?? String.fromCodePoint(Number(`0${entity.slice(1)}`)),
  );
}

/** Whether `xml` is a complete document with this root element. */
export function isXmlDocument(xml: string, root: string): boolean {
  return new RegExp(`</${root}>|<${root}(?: [^<>]{0,200})?/>`).test(xml.trimEnd().slice(-300));
}

/** Whether `name` has as many opening tags as closing tags. Otherwise `xmlElements` would omit an element. */
export function hasBalancedTags(xml: string, name: string): boolean {
  return xml.split(`<${name}>`).length === xml.split(`</${name}>`).length;
}

export function escapeXml(text: string): string {
  return text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');
}
