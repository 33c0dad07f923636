"""The bench's figures, as tables and as a picture."""
import math
import subprocess
from pathlib import Path
from statistics import geometric_mean

Curves = dict[str, list[float]] # Each list is sorted, and every value is at least 1.
COLOURS = ("#888888", "#1f77b4", "#2ca02c", "#d62728")


def print_regrets(names: list[str], times: dict[str, list[float]], best: list[float]) -> Curves:
    print(f"\nregret over {len(best)} statements that have other plans; the best plans found take {sum(best) / 1e3:.0f} ms in all")
    print(f"{'model':17} {'mean':>6} {'> 1.2':>6} {'> 2':>5} {'total ms':>9}  {'against analytic: faster, slower by 1.2; slowest':48} worst")
    curves = {}
    for model, us in times.items():
        ranked = sorted(zip((t / b for t, b in zip(us, best)), names))
        regrets = curves[model] = [r for r, _ in ranked]
        against = [t / a for t, a in zip(us, times["analytic"])]
        changed = f"{sum(x < 1 / 1.2 for x in against)}, {sum(x > 1.2 for x in against)}; {max(against):.2f}"
        print(f"{model:17} {geometric_mean(regrets):6.3f} {sum(r > 1.2 for r in regrets):6} {sum(r > 2 for r in regrets):5} "
              f"{sum(us) / 1e3:9.0f}  {changed:48} {', '.join(f'{name} {r:.1f}' for r, name in ranked[:-7:-1])}")
    return curves


def print_totals(times: dict[str, list[float]]) -> None:
    """NaN: that engine refused the statement."""
    common = [i for i, row in enumerate(zip(*times.values())) if not any(map(math.isnan, row))]
    print(f"\n{len(common)} of these statements run everywhere: on one core, warm, with planning and rows")
    for engine, us in times.items():
        print(f"{engine:17} {sum(us[i] for i in common) / 1e3:7.0f} ms in all, {geometric_mean(us[i] for i in common) / 1e3:6.2f} in the geometric mean")


def run_train(train: Path, verb: str, pipelines: str) -> list[list[str]]:
    text = subprocess.run([train, verb], input=pipelines, check=True, capture_output=True, text=True).stdout
    return [line.split() for line in text.splitlines()]


def print_errors(train: Path, pipelines: str) -> Curves:
    lines = run_train(train, "judge", pipelines)
    curves = {}
    print(f"\nq-error of {pipelines.count(chr(10))} pipelines' times at their true rows: p50 / p90 / p99")
    for held_out in ("sets", "templates"):
        rows = [[float(x) for x in line[1:]] for line in lines if line[0] == held_out]
        for i, model in enumerate(("analytic", "fitted"), 1):
            curves[model] = sorted(max(r[i] / r[0], r[0] / r[i]) for r in rows)
        print(f"{held_out + ' held out':20}" + "".join(
            f"{model:>10} " + " / ".join(f"{e[len(e) * p // 100]:.2f}" for p in (50, 90, 99)) for model, e in curves.items() if e))
    return curves


def draw_panel(left: int, title: str, what: str, curves: Curves) -> str:
    """The share of cases within each factor."""
    def x(factor: float) -> float:
        return left + 340 * min(math.log(factor) / math.log(5), 1)

    parts = [f'<text x="{left}" y="25" font-weight="bold">{title}</text>',
             f'<text x="{left}" y="300">{what}</text>']
    for factor in (1, 1.2, 1.5, 2, 3, 5):
        parts.append(f'<path d="M{x(factor):.0f} 40v220" stroke="#ddd"/><text x="{x(factor) - 8:.0f}" y="277">{factor}x</text>')
    for percent in (0, 50, 90, 100):
        y = 260 - 2.2 * percent
        parts.append(f'<path d="M{left} {y:.0f}h340" stroke="#ddd"/><text x="{left - 40}" y="{y + 4:.0f}">{percent} %</text>')
    for k, (name, values) in enumerate(curves.items()):
        step = len(values) // 200 + 1
        points = " ".join(f"{x(values[i]):.1f},{260 - 220 * (i + 1) / len(values):.1f}" for i in range(0, len(values), step))
        parts.append(f'<polyline points="{points}" fill="none" stroke="{COLOURS[k]}" stroke-width="2"/>'
                     f'<text x="{left + 260}" y="{205 + 18 * k}" fill="{COLOURS[k]}">{name}</text>')
    return "\n".join(parts)


def draw(regrets: Curves, errors: Curves) -> str:
    return ('<svg xmlns="http://www.w3.org/2000/svg" width="840" height="315" font-family="sans-serif" font-size="13">\n'
            '<rect width="840" height="315" fill="white"/>\n'
            + draw_panel(50, "Chosen plan over the best one found", "statements within this factor", regrets) + "\n"
            + draw_panel(470, "Predicted time against measured", "pipelines of unseen templates within this factor", errors)
            + "\n</svg>\n")
