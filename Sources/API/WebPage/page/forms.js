// The forms that change keys.

import { button, element } from './dom.js';

/** Form fields have plain line feeds. */
export const lineEnd = (value) => (value.includes('\r\n') ? '\r\n' : '\n');

/** Whether a form can show the value and give it back as it was. */
export const isText = (value) =>
  !value.includes('\uFFFD') && value.replace(/\r\n?|\n/g, lineEnd(value)) === value;

export function keyField(value, pattern = '.+') {
  const field = { name: 'key', value, required: true, pattern, autocapitalize: 'off' };
  return element('label', {}, 'Key', element('input', { ...field, spellcheck: false }));
}

export function valueField(value = '') {
  const rows = Math.min(20, value.split('\n').length + 1);
  return element(
    'label', {}, 'Value', element('textarea', { name: 'value', value, rows, spellcheck: false }));
}

export function ttlField(value = '') {
  const seconds = { name: 'ttl', value, type: 'number', min: 1, max: 1e9, placeholder: 'never' };
  return element('label', {}, 'Expires after ', element('input', seconds), ' seconds');
}

/**
 * A form that closes when its action has succeeded.
 * @param act gets the fields, and throws what the form is to show
 */
export function actionForm(verb, act, ...content) {
  const problem = element('p', { className: 'error', role: 'alert' });
  const opener = document.activeElement;
  const close = () => {
    form.remove();
    opener.focus();
  };
  const form = element(
    'form', { className: 'write' },
    ...content,
    problem,
    element(
      'p', { className: 'actions' },
      element('button', { className: 'main' }, verb), button('Cancel', close)));
  form.onkeydown = (event) => {
    if (event.key === 'Escape') close();
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    problem.textContent = '';
    const fields = [...form.elements].filter(({ name }) => name);
    try {
      await act(Object.fromEntries(fields.map(({ name, value }) => [name, value])));
      close();
    } catch (error) {
      problem.textContent = error.message;
    }
  };
  return form;
}
