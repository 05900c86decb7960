"""Prints the public surface of the Python SDK, one line per fact."""

import inspect

import ringset


def print_function(name, function):
    """Prints the signature so that a new optional parameter only adds a line."""
    parameters = inspect.signature(function).parameters.values()
    required = ", ".join(each.name for each in parameters if each.default is each.empty)
    print(f"{name}({required})" + (" async" if inspect.iscoroutinefunction(function) else ""))
    for position, each in enumerate(parameters):
        if each.default is not each.empty:
            place = "keyword" if each.kind is each.KEYWORD_ONLY else f"argument {position}"
            print(f"{name} {place} {each.name}={each.default!r}")


def print_class(name, exported):
    for base in exported.__mro__:
        if not base.__module__.startswith("ringset"):
            print(f"{name} is {base.__name__}")
            continue
        for key in [*vars(base), *inspect.get_annotations(base)]:
            if key.startswith("_") and key not in ("__init__", "__enter__", "__aenter__"):
                continue
            member = getattr(exported, key, None)
            if inspect.isfunction(member) or inspect.ismethod(member):
                print_function(f"{name}.{key}", member)
            else:
                print(f"{name}.{key}")


for export in ringset.__all__:
    value = getattr(ringset, export)
    (print_class if inspect.isclass(value) else print_function)(export, value)
