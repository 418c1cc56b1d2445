/** Messages for the operator from code that runs below any phase, such as a link that reconnects. */
let listener: (text: string) => void = () => {};

export function setNoticeListener(show: (text: string) => void): void {
  listener = show;
}

export function showNotice(text: string): void {
  listener(text);
}
