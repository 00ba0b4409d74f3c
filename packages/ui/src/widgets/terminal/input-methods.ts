// SPDX-License-Identifier: MPL-2.0
// Makes input methods work in xterm.js's screen reader mode, where its hidden text area keeps what was typed.

/** The key code of a key that an input method handles. */
const inputMethodKeyCode = 229;

/**
 * Corrects composed and inserted text in the hidden text area of the web UI's terminal. `send` receives text that
 * arrives without a key press, as from an emoji picker or dictation, which xterm.js drops in screen reader mode.
 */
export function supportInputMethods(textarea: HTMLTextAreaElement, send: (text: string) => void): void {
  // xterm.js reads composed text from the end of the text area, but the arrow keys move the caret.
  const moveCaretToEnd = (): void => {
    const { length } = textarea.value;
    if (textarea.selectionStart !== length) textarea.setSelectionRange(length, length);
  };
  let isSentByKey = false;
  textarea.addEventListener('compositionstart', moveCaretToEnd);
  textarea.addEventListener('keydown', ({ keyCode, isComposing }) => {
    isSentByKey = keyCode === inputMethodKeyCode;
    if (isSentByKey && !isComposing) moveCaretToEnd();
  });
  textarea.addEventListener('keypress', () => {
    isSentByKey = true;
  });
  textarea.addEventListener('keyup', () => {
    isSentByKey = false;
  });
  textarea.addEventListener('input', (event) => {
    const { inputType, data } = event as InputEvent;
    if (inputType === 'insertText' && data && !isSentByKey) send(data);
    isSentByKey = false;
  });
}
