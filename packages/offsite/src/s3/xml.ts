/** Reads S3's XML responses. The parser never expands a DTD or a custom entity. */
import { parseXml, XmlElement } from '@rgrove/parse-xml';

/** S3 writes the control characters in a key as references that XML forbids. A stray object must not fail a listing. */
const forbiddenReference = /&#x(?!0?[9ad];)[01]?[\da-f];/gi;

/** Returns the root element, or undefined unless `text` is a well-formed document. */
export function parseXmlRoot(text: string): XmlElement | undefined {
  try {
    // A server may send spaces to keep the connection open while it completes an upload.
    return parseXml(text.trimStart().replace(forbiddenReference, '\ufffd')).root ?? undefined;
  } catch {
    return undefined;
  }
}

export function childElements(parent: XmlElement, name: string): XmlElement[] {
  return parent.children
    .filter((child) => child instanceof XmlElement)
    .filter((child) => child.name === name);
}

/** Returns the text of the first child with this name. */
export function childText(parent: XmlElement | undefined, name: string): string | undefined {
  return parent && childElements(parent, name)[0]?.text;
}

export function escapeXml(text: string): string {
  return text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');
}
