// Small plots of this member's last two minutes, from `/metrics`.

import { pause, visible } from './dom.js';
import { ask } from './http.js';

const pointsMax = 60;
const secondsPerPoint = 2;
const sync = 'etcd_disk_wal_fsync_duration_seconds';

/** Each `value` gets the growth of a figure since the last point, and the seconds since then. */
const plots = [
  {
    id: 'requests', unit: '/s',
    value: (grown, seconds) =>
      (grown('etcd_http_received_total') + grown('grpc_server_started_total')) / seconds,
  },
  {
    id: 'commits', unit: '/s',
    value: (grown, seconds) => grown('etcd_server_proposals_committed_total') / seconds,
  },
  {
    id: 'syncs', unit: ' ms',
    value: (grown) => 1000 * grown(`${sync}_sum`) / grown(`${sync}_count`),
  },
].map((plot) => ({ ...plot, points: [] }));

export async function showPlots() {
  for (let last; ; await pause(secondsPerPoint)) {
    await visible();
    const now = await sample().catch(() => undefined);
    const seconds = (now?.time - last?.time) / 1000;
    // A hidden page has no points for its time.
    if (seconds > 5 * secondsPerPoint) plots.forEach((plot) => { plot.points = []; });
    const grown = (name) => (now?.sums.get(name) ?? 0) - (last?.sums.get(name) ?? 0);
    for (const plot of plots) {
      // Counters begin anew when the member starts.
      const value = seconds > 0 ? plot.value(grown, seconds) : NaN;
      plot.points = [...plot.points, value >= 0 ? value : null].slice(-pointsMax);
      draw(plot);
    }
    last = now;
  }
}

/** Sums each figure over its labels. */
async function sample() {
  const text = await (await ask('../metrics', { signal: AbortSignal.timeout(3000) })).text();
  const sums = new Map();
  for (const [, name, value] of text.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)) {
    sums.set(name, (sums.get(name) ?? 0) + Number(value));
  }
  return { time: performance.now(), sums };
}

function draw({ id, unit, points }) {
  const figure = document.getElementById(id);
  const text = (value) =>
    `${value.toLocaleString(undefined, { maximumSignificantDigits: 3 })}${unit}`;
  const top = Math.max(...points);
  // A gap ends the line. A point alone is a line of no length, which its round ends make a dot.
  const path = points.map((value, place) => {
    if (value === null) return '';
    const point = `${pointsMax - points.length + place},${20 - (top ? 20 * value / top : 0)}`;
    return (points[place - 1] ?? null) === null ? `M${point}h0` : `L${point}`;
  });
  figure.querySelector('path').setAttribute('d', path.join(''));
  figure.querySelector('strong').textContent = points.at(-1) === null ? '–' : text(points.at(-1));
  figure.querySelector('small').textContent = top ? `at most ${text(top)}` : '';
}
