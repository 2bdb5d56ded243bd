"""The check of suggested commands finds them in each form, and notices each kind of mistake."""

import unittest

from pages.advice import Syntax, mistake, suggestions

COMMANDS = {
    "synod": Syntax({}, 0),
    "synod client": Syntax({}, 0),
    "synod client grant": Syntax({"--add": False, "--read": True, "--live-budget": True, "--dir": True}, 1),
}


def mistakes(source):
    return [mistake(suggestion, COMMANDS) for suggestion in suggestions(source)]


class Advice(unittest.TestCase):
    def test_good_advice_passes_in_each_form(self):
        for source in (
            '"see `synod client grant`"',
            '"run `{program} client grant {name} \\\n    --{kind}-budget SIZE --dir {dir}`"',
            '"Example:\n  synod client grant shop --add --read /stock/    # one more right\n"',
            'next("Run:", format_args!("client grant {name} --read {prefix} --dir {dir}"))',
        ):
            self.assertEqual(mistakes(source), [None], source)

    def test_each_kind_of_mistake_is_named(self):
        for source, why in (
            ("`synod grant`", "does not take `grant`"),
            ("`synod client grant shop --write /shop/`", "does not list --write"),
            ("`synod client grant shop --add /shop/`", "does not take `/shop/`"),
            ("`{program} client grant shop --add`", "another folder"),
        ):
            self.assertIn(why, mistakes(source)[0])

    def test_the_label_of_a_digest_is_no_command(self):
        self.assertEqual(mistakes('Digest::of("synod audit seal v1", bytes)'), [])
