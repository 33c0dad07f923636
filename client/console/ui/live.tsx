// Connects a region of a page to a source, with its loading and error states.
import { type Child, h, patch } from "../base/dom";
import type { Source } from "../base/source";
import { Failure } from "./parts";

/** `render` can call `redraw` later, when state of its own has changed. */
export function live<T>(
  signal: AbortSignal,
  source: Source<T>,
  render: (value: T, redraw: () => void) => Child,
): JSX.Element {
  const region = <div class="live" />;
  const draw = (): void => {
    const { value, error } = source;
    const isLoaded = value !== undefined;
    region.setAttribute("aria-busy", String(!isLoaded && !error));
    patch(region, [
      error && <Failure error={error} isStale={isLoaded} />,
      isLoaded && render(value, draw),
    ]);
  };
  source.watch(draw, signal);
  return region;
}

/** Like live, for secondary content that is absent unless its source has a current value. */
export function optional<T>(
  signal: AbortSignal,
  source: Source<T>,
  render: (value: T) => Child,
): JSX.Element {
  const region = <div class="optional" />;
  const draw = (): void => {
    const { value, error } = source;
    patch(region, value !== undefined && !error && render(value));
  };
  source.watch(draw, signal);
  return region;
}
