// Elements, texts and time.

/** Strings among the children become text, never markup. */
export function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter((child) => child || child === 0));
  return made;
}

export function button(text, action, className = '') {
  return element('button', { type: 'button', className, onclick: action }, text);
}

/** Leaves equal children alone, so that text in them stays selected. */
export function replaceChildren(target, children) {
  const old = [...target.children];
  children.forEach((child, place) => {
    if (!old[place]) target.append(child);
    else if (!old[place].isEqualNode(child)) old[place].replaceWith(child);
  });
  old.slice(children.length).forEach((child) => child.remove());
}

/** The two largest units, such as `9m 58s`. */
export function duration(seconds) {
  const all = Math.max(0, Math.round(seconds));
  const [days, hours, minutes] = [86400, 3600, 60].map((unit) => Math.floor(all / unit));
  if (days) return `${days}d ${hours % 24}h`;
  if (hours) return `${hours}h ${minutes % 60}m`;
  return minutes ? `${minutes}m ${all % 60}s` : `${all}s`;
}

/** The time of day, with the date if that is not today's. */
export function moment(date) {
  const isToday = date.toDateString() === new Date().toDateString();
  const day = isToday ? {} : { day: 'numeric', month: 'short', year: 'numeric' };
  return date.toLocaleString(undefined, { hour: '2-digit', minute: '2-digit', ...day });
}

export const pause = (seconds) => new Promise((end) => setTimeout(end, seconds * 1000));

/** Ends when the page can be seen. */
export async function visible() {
  while (document.hidden) {
    await new Promise((end) => {
      document.addEventListener('visibilitychange', end, { once: true });
    });
  }
}

/** When each element's time is over. */
const ends = new Map();

/** Shows the seconds that are left, if there is such a number. */
export function countDown(target, seconds) {
  target.textContent = seconds === undefined ? '' : duration(seconds);
  if (seconds === undefined) ends.delete(target);
  else ends.set(target, Date.now() + seconds * 1000);
}

setInterval(() => {
  for (const [target, end] of ends) {
    if (target.isConnected) target.textContent = duration((end - Date.now()) / 1000);
    else ends.delete(target);
  }
}, 1000);
