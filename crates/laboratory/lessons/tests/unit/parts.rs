//! The parts of PBFT as lessons. That scripts come out as they are written is tested in `synod-lab`.

use synod_lessons::{PARTS, Verdict, lesson, part};

#[test]
fn every_part_is_played_to_its_end_and_breaks_without_what_it_names() {
    for known in PARTS {
        let (script, performance) = known.play();
        assert_eq!(performance.ending.verdict(), Some(synod_lab::Verdict::Safe), "{}", known.id);
        assert!(performance.lines().all(|line| line.chars().count() <= 80), "{}", known.id);
        let told = script.told(&performance);
        assert!(!told.contains('#') && !told.contains("{ view"), "{told}");
        assert_ne!(known.broken().design.expected, Verdict::Safe, "{}", known.id);
        assert!(part(known.id).is_some() && lesson(known.id).is_err(), "two lessons have the name {}", known.id);
    }
}
