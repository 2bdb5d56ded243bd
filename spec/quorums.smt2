; The three axioms about quorums in model.ivy, as inequalities between the sizes of sets, for all n >= 3f+1.
(set-logic LIA)
(declare-const n Int)
(declare-const f Int)
; How many replicas are faulty.
(declare-const faulty Int)
(assert (and (<= 0 faulty f) (>= n (+ (* 3 f) 1))))

; The smallest strong quorum and the smallest weak quorum.
(define-fun strong () Int (div (+ n f 2) 2))
(define-fun weak () Int (+ f 1))

; Two strong quorums share at least 2q-n replicas, which are more than the faulty replicas.
(define-fun quorums_intersect () Bool (> (- (* 2 strong) n) faulty))
; A weak quorum is larger than the set of faulty replicas.
(define-fun weak_has_correct () Bool (> weak faulty))
; A strong quorum without the faulty replicas is still a weak quorum.
(define-fun quorum_has_weak () Bool (>= (- strong faulty) weak))
; There is a strong quorum.
(define-fun quorum_exists () Bool (<= strong n))

(assert (not (and quorums_intersect weak_has_correct quorum_has_weak quorum_exists)))
(check-sat)
