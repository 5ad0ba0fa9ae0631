"""Stop lists: the articles, pronouns, prepositions and auxiliary verbs that an analyzer leaves out."""

# ruff: noqa: RUF001 (letters of other scripts are meant)

from typing import Final

STOP_LISTS: Final = {
    "none": "",
    "english": (
        "a an and are as at be but by for if in into is it no not of on or such that the their then there these "
        "they this to was will with"
    ),
    "conversation": (
        "a about after also am an and any are aren as at be because been before being both but by can could couldn "
        "d did didn do does doesn doing don done during each few for from had has have having he her hers him his "
        "how i if in into is isn it its just ll m me more most my no nor not of on only or other our ours own re s "
        "same she should so some such t than that the their theirs them then there these they this those to too up "
        "us ve very was wasn we were what when where which while who whom whose why will with won would you your "
        "yours"
    ),
    "arabic": (
        "في من على إلى عن مع هذا هذه ذلك تلك التي الذي هو هي هم أن إن كان كانت ما لا لم لن قد و أو ثم هل أين متى كيف"
    ),
    "armenian": "եւ ու է են էր եմ ես այս այդ այն որ նա մենք դուք նրանք իսկ բայց կամ համար հետ մեջ վրա",
    "basque": ("eta edo da dira zen ziren du dute bat ez bai hau hori hura ni zu gu ere baina zer nor non noiz nola"),
    "bulgarian": (
        "и или но а в във на за от до по с със че да се си е са съм не ще този тази това аз ти той тя ние те как кой"
    ),
    "catalan": (
        "el la els les l un una uns unes de d del dels a al als en amb per i o però que què qui on quan com és són "
        "no es s hi ho"
    ),
    "czech": (
        "a i ale nebo v ve na do z ze s se si k o u po pro za od je jsou jsem byl byla bylo ten ta to že co kdo kde "
        "kdy jak"
    ),
    "danish": (
        "og eller men i på til af for med om fra en et den det de er var har havde at som der ikke jeg du han hun "
        "vi hvad hvem hvor"
    ),
    "dutch": (
        "de het een en of maar in op aan te van voor met bij naar uit om is zijn was waren heeft hebben dat die dit "
        "niet ik je hij zij ze we er wat wie waar hoe"
    ),
    "esperanto": (
        "la kaj aŭ sed de da en al el kun por pri sur estas estis mi vi li ŝi ĝi ni ili ne ke kio kiu kie kiam"
    ),
    "estonian": "ja ning või aga et kui on oli ei see need ma sa ta me te nad mis kes kus millal kuidas ka",
    "finnish": (
        "ja tai mutta että kun jos on ovat oli olla ei se ne tämä tuo minä sinä hän me te he mikä mitä kuka missä "
        "milloin miten"
    ),
    "french": (
        "le la les l un une des du de d au aux à a en dans sur sous avec sans pour par chez vers entre depuis "
        "pendant avant après et ou mais donc ni si que qu qui quoi dont où quand comment pourquoi combien quel "
        "quelle quels quelles je j tu il elle on nous vous ils elles me m te t se s moi toi lui eux y ce c cet "
        "cette ces cela ça mon ma mes ton ta tes son sa ses notre nos votre vos leur leurs ne n pas plus très aussi "
        "tout toute tous toutes suis es est sommes êtes sont était étaient sera être ai as avons avez ont avait "
        "avaient avoir"
    ),
    "galician": (
        "o a os as un unha de do da dos das en no na con por para e ou pero que quen onde cando como é son non se"
    ),
    "german": (
        "der die das den dem des ein eine einen einem einer eines und oder aber dass wenn weil ob als denn in im "
        "ins an am auf aus bei beim mit nach von vom vor zu zum zur für über unter um durch gegen ohne seit bis ich "
        "du er sie es wir ihr man mich mir dich dir sich ihn ihm ihnen uns euch mein meine meinen meinem meiner "
        "meines dein deine sein seine seinen seinem seiner ihre ihren ihrem ihrer unser unsere unseren unserem "
        "unserer dieser diese dieses diesen diesem bin bist ist sind war waren habe hast hat haben hatte hatten "
        "wird werden wurde wurden kann können muss soll will nicht kein keine auch noch nur schon sehr so da etwas "
        "was wer wen wem wessen wo wohin woher womit wann wie warum welche welcher welches welchen welchem"
    ),
    "greek": (
        "ο η το οι τα του της των τον την τους τις ένα ένας μια και ή αλλά σε στο στη στην στον με για από να θα "
        "δεν που είναι ήταν τι"
    ),
    "hindi": "का के की को में से पर ने और या है हैं था थे थी यह वह ये वे एक भी तो ही कि क्या कौन कब",
    "hungarian": ("a az egy és vagy de hogy ha is nem van volt ez én te ő mi ti ők ki hol mikor hogyan meg már csak"),
    "indonesian": (
        "dan atau tetapi yang di ke dari pada untuk dengan dalam ini itu adalah tidak akan sudah saya dia kami kita "
        "mereka apa siapa"
    ),
    "irish": ("an na agus nó ach ag ar as de do faoi i le ó go is tá bhí ní mé tú sé sí muid siad seo sin a d b m"),
    "italian": (
        "il lo la i gli le l un uno una di d a da in con su per tra del dello della dei degli delle dell al alla ai "
        "all dal dall nel nella nell sul sull e ed o ma che chi dove quando come non si è sono era ho ha hanno io "
        "tu lui lei noi"
    ),
    "latvian": ("un vai bet ka ja ar uz no par pie pēc ir bija nav es tu viņš viņa mēs jūs tas tā kas kur kad kā"),
    "lithuanian": ("ir ar bet kad jei su į iš apie prie po yra buvo ne aš tu jis ji mes jūs tai kas kur kada kaip"),
    "nepali": "र वा तर को का की मा ले लाई बाट छ छन् हो थियो यो त्यो म हामी पनि के",
    "norwegian": (
        "og eller men i på til av for med om fra en ei et den det de er var har hadde å at som ikke jeg du han hun "
        "vi hva hvem hvor"
    ),
    "persian": "و یا اما در به از با برای را که این آن است بود من تو او ما شما هم تا می ها",
    "polish": (
        "i a ale lub oraz w we na do z ze o od po za dla przez się jest są był była było nie to ten ta że czy co "
        "kto gdzie kiedy jak"
    ),
    "portuguese": (
        "o a os as um uma de do da dos das em no na nos nas ao à com por para e ou mas que quem onde quando como "
        "não se é são foi eu ele ela nós eles meu minha seu sua"
    ),
    "romanian": (
        "și sau dar în la de din pe cu pentru un o al a ai ale este sunt era nu se să că eu tu el ea noi ce cine "
        "unde când cum"
    ),
    "russian": (
        "и а но или да что чтобы если как когда где куда откуда почему зачем сколько кто кого кому кем чем чего "
        "какой какая какое какие какую каких каком в во на с со к ко у о об от до из за по под над при про для без "
        "через не ни ли же бы я ты он она оно мы вы они меня мне тебя тебе его ему ее ей нас нам вас вам их им него "
        "нее ней них мой моя мое мои наш наша наши свой свою свои этот эта это эти этом тот та то те был была было "
        "были быть будет уже еще очень так там тут все"
    ),
    "serbian": (
        "i a ali ili u na za od do sa iz o po je su sam se da ne to ko šta gde и а али или у на за од до са из о по "
        "је су сам се да не то ко шта где"
    ),
    "sesotho": "le ka ho ya wa ba sa tsa la a e o ke ha empa kapa hore",
    "spanish": (
        "el la los las lo un una unos unas de del a al en con sin por para sobre entre desde hasta hacia durante y "
        "e o u pero ni si que qué quien quién quiénes cual cuál cuáles donde dónde adónde cuando cuándo como cómo "
        "cuánto cuánta cuántos cuántas porque yo tú él ella nosotros ellos ellas usted me te se nos le les mi mis "
        "tu tus su sus nuestro nuestra nuestros nuestras este esta esto estos estas ese esa eso no ya muy más "
        "también algo todo toda todos todas soy es somos son era eran fue fueron ser estoy está están estaba estar "
        "he has ha hemos han había hay"
    ),
    "swedish": (
        "och eller men i på till av för med om från en ett den det de är var har hade att som inte jag du han hon "
        "vi vad vem när hur"
    ),
    "tamil": "ஒரு மற்றும் இந்த அந்த இது அது என்று என நான் நீ அவர் அவன் அவள் என்ன ஆனால் அல்லது",
    "turkish": (
        "ve veya ama ile için gibi bir bu şu o da de ki mi mı mu mü ben sen biz siz onlar ne kim nerede nasıl çok daha"
    ),
    "yiddish": "און אדער דער די דאס דעם א אן אין מיט פון צו איז איך דו ער זי עס מיר זיי ניט",
}
"""The words of each list, separated by spaces. ``conversation`` is a longer English list."""
